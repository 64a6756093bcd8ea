# SPDX-License-Identifier: Apache-2.0
"""The Debian package under systemd."""
from kvorum_releases import COMMITS, NEWEST
from machine_case import MachineCase
from machines import Guest


class Package(MachineCase):
    functions = r"""
        conf=/etc/kvorum/kvorum.conf
        moved=/srv/kvorum-test
        install_package() { apt-get install -qy "$share/$1.deb"; }
        allow() {
          mkdir -p /etc/systemd/system/kvorum.service.d
          printf '[Service]\nReadWritePaths=%s\n' "$1" >/etc/systemd/system/kvorum.service.d/test.conf
          systemctl daemon-reload
        }
        has_key() { soon prints kept redis-cli get key; }
        journal() { journalctl -u kvorum -n 30 --no-pager; }
    """
    diagnosis = "journalctl -u kvorum -n 30 --no-pager"

    def tearDown(self) -> None:
        self.sh("""systemctl reset-failed kvorum || true; dpkg --purge kvorum
                   rm -rf /etc/kvorum /var/lib/kvorum $moved /etc/systemd/system/kvorum.service.d""")

    def test_install_crash_reboot_and_purge(self) -> None:
        self.sh("""
            install_package new
            soon prints OK redis-cli set key kept
            has_own_runtime $(systemctl show --property MainPID --value kvorum) /usr
            prints 'root kvorum 640' stat -c '%U %G %a' $conf
            prints OK redis-cli config set maxclients 777
            prints OK redis-cli config rewrite
            systemctl reload kvorum
            systemctl kill --signal KILL kvorum
            soon prints 1 systemctl show --property NRestarts --value kvorum
            has_key""")
        if isinstance(self.machine, Guest):
            self.machine.reboot()
        self.sh("""
            has_key
            prints 777 redis-cli config get maxclients
            dpkg --purge kvorum
            fails redis-cli ping
            fails test -e /etc/kvorum
            install_package new
            has_key""")

    def test_upgrade_from_the_newest_release_and_back(self) -> None:
        self.sh(f"""
            install_package released
            echo 'feature-level-max {COMMITS[NEWEST]}' >>$conf  # for the rollback
            soon prints OK redis-cli set key kept
            edited=$(md5sum $conf)
            install_package new
            has_key
            prints "$(kvorum-server --version)" /proc/$(systemctl show --property MainPID --value kvorum)/exe --version
            apt-get install -qy --allow-downgrades "$share/released.deb"
            prints "$edited" md5sum $conf
            has_key""")

    # The units of 0.5.0 and older override dir, and leave no note of it. Their nodes still lie in /var/lib/kvorum.
    def test_upgrade_keeps_an_edited_file_and_the_data(self) -> None:
        self.sh(f"""
            install_package released
            echo 'feature-level-max {COMMITS[NEWEST]}' >>$conf  # for the rollback
            systemctl restart kvorum
            soon prints OK redis-cli set key kept
            sed -i "s|^dir .*|dir $moved|" $conf
            rm /var/lib/kvorum/configured-dir
            edited=$(md5sum $conf)
            kvorum-tool backup 127.0.0.1:6379 /var/lib/kvorum/saved.snap
            dpkg-deb --extract $share/new.deb /var/lib/kvorum/new
            prints 'choose one with --dir' \\
              /var/lib/kvorum/new/usr/bin/kvorum-tool restore /var/lib/kvorum/saved.snap --config $conf --yes
            install_package new
            prints "$edited" md5sum $conf
            has_key
            prints "$(kvorum-server --version)" /proc/$(systemctl show --property MainPID --value kvorum)/exe --version
            soon prints "dir $moved is ignored" journal
            prints 'data directory: /var/lib/kvorum' kvorum-server --check-config $conf

            prints OK redis-cli set key later
            systemctl stop kvorum
            kvorum-tool restore /var/lib/kvorum/saved.snap --config $conf --yes
            systemctl start kvorum
            has_key

            apt-get install -qy --allow-downgrades "$share/released.deb"
            prints "$edited" md5sum $conf
            has_key""")

    def test_the_data_moves_to_another_disk(self) -> None:
        self.sh("""
            install_package new
            soon prints OK redis-cli set key kept
            sed -i "s|^dir .*|dir $moved|" $conf
            prints 'service does not start' kvorum-server --check-config $conf
            fails systemctl restart kvorum
            soon prints "$moved contains no node" journal
            mv /var/lib/kvorum $moved
            fails systemctl start kvorum
            soon prints ReadWritePaths= journal
            allow $moved
            systemctl reset-failed kvorum
            systemctl start kvorum
            has_key
            fails test -e /var/lib/kvorum/identity""")

    def test_the_install_script_of_init(self) -> None:
        self.sh("""
            install_package new
            mkdir $moved && cd $moved
            host=$(hostname).test
            for folder in forgotten prod; do
              kvorum-tool init $folder $host --tls
              sh $folder/$host/install.sh
              cmp $folder/password /etc/kvorum/password
            done
            cli="redis-cli --tls --cacert prod/ca.crt --cert prod/client.crt --key prod/client.key"
            . prod/env
            soon prints OK $cli set key kept
            sh prod/$host/install.sh
            prints 'Nothing is installed' sh forgotten/$host/install.sh
            soon prints kept $cli get key
            dpkg --purge kvorum
            fails test -e /etc/kvorum""")
