# The manual as a site: `make docs`. The navigation is the list in docs/README.md.
site_name: Kvorum
site_dir: build/site
use_directory_urls: false
strict: true
extra_css: [site.css]
hooks: [scripts/site_hooks.py]
validation:
  nav: {omitted_files: warn}
  links: {anchors: warn, absolute_links: warn, unrecognized_links: warn}
not_in_nav: |
  /repository/
theme:
  name: material
  font: false  # The theme would load its fonts from another host.
  features: [navigation.tabs, navigation.sections, navigation.footer, content.code.copy, search.highlight]
  palette:
    - {media: "(prefers-color-scheme: light)", scheme: default}
    - {media: "(prefers-color-scheme: dark)", scheme: slate}
markdown_extensions:
  - pymdownx.superfences
  - attr_list
  - sane_lists
  - toc: {permalink: true}
