// SPDX-License-Identifier: Apache-2.0
// ../../README.md says what every client does here.
use redis::sentinel::{SentinelClient, SentinelServerType};
use redis::{Commands, ConnectionLike, RedisResult};
use std::sync::mpsc::{channel, Receiver};
use std::time::{Duration, Instant};

fn check(condition: bool, what: &str) {
    if !condition {
        println!("WRONG {what}");
        std::process::exit(1);
    }
}

fn first<C: ConnectionLike>(connection: &mut C) -> RedisResult<()> {
    let _: () = connection.set("compat:k", "v\0\r\n")?;
    let read: String = connection.get("compat:k")?;
    check(read == "v\0\r\n", "get");
    let _: () = connection.del("compat:n")?;
    Ok(())
}

/// Repeats the work until it succeeds, as an application must when its library gives up.
fn patiently(mut work: impl FnMut() -> RedisResult<()> + Send + 'static) -> Receiver<()> {
    let (done, receiver) = channel();
    std::thread::spawn(move || {
        while work().is_err() {
            std::thread::sleep(Duration::from_millis(20));
        }
        let _ = done.send(());
    });
    receiver
}

fn listen(url: &str) -> RedisResult<()> {
    let mut connection = redis::Client::open(url)?.get_connection()?;
    let mut subscriber = connection.as_pubsub();
    subscriber.subscribe("compat:news")?;
    subscriber.get_message().map(|_| ())
}

/// Both counters grow together, or neither does.
fn transact<C: ConnectionLike>(connection: &mut C) -> RedisResult<()> {
    let (first, second): (i64, i64) = redis::pipe()
        .atomic()
        .incr("{compat}:a", 1)
        .incr("{compat}:b", 1)
        .query(connection)?;
    check(first == second, "transaction");
    Ok(())
}

fn load<C: ConnectionLike>(
    mut connect: impl FnMut() -> RedisResult<C> + Clone + Send + 'static,
    url: &str,
    transactions: bool,
) -> RedisResult<()> {
    let mut connect_waiting = connect.clone();
    let popped = patiently(move || {
        let (_, job): (String, String) = connect_waiting()?.blpop("compat:queue", 0.0)?;
        check(job == "job", "blpop");
        Ok(())
    });
    let node = url.to_string();
    let heard = patiently(move || listen(&node));
    println!("READY");
    let mut connection = Some(connect()?);
    let (mut sets, mut errors, mut acknowledged) = (0, 0, 0i64);
    let end = Instant::now() + Duration::from_secs(6);
    let mut i = 0i64;
    while Instant::now() < end {
        i += 1;
        let Some(c) = connection.as_mut() else {
            connection = connect().ok();
            std::thread::sleep(Duration::from_millis(20));
            continue;
        };
        let result: RedisResult<i64> = c.set::<_, _, ()>("compat:seq", i).and_then(|_| {
            acknowledged = i;
            sets += 1;
            c.get("compat:seq")
        });
        let result = result.and_then(|read| {
            if transactions {
                transact(c)?;
            }
            Ok(read)
        });
        match result {
            Ok(read) => check(read >= acknowledged, &format!("read {read} after {acknowledged}")),
            Err(_) => {
                errors += 1;
                connection = None;
            }
        }
    }
    let last: i64 = connect()?.get("compat:seq")?;
    check(last >= acknowledged, "the last write");
    let _: () = connect()?.rpush("compat:queue", "job")?;
    let got = popped.recv_timeout(Duration::from_secs(5)).is_ok();
    check(got, "the client that waits for a list got nothing");
    let mut publisher = redis::Client::open(url)?.get_connection()?;
    let told = (0..50).any(|_| {
        let _: RedisResult<i64> = publisher.publish("compat:news", "hello");
        heard.recv_timeout(Duration::from_millis(100)).is_ok()
    });
    check(told, "the subscriber heard nothing");
    println!("DONE sets={sets} errors={errors}");
    Ok(())
}

fn main() -> RedisResult<()> {
    let arguments: Vec<String> = std::env::args().collect();
    let url = format!("redis://127.0.0.1:{}", arguments[2]);
    if arguments[1] == "cluster" {
        let client = redis::cluster::ClusterClient::new(vec![url.clone()])?;
        let mut connection = client.get_connection()?;
        first(&mut connection)?;
        let mut pipeline = redis::cluster::cluster_pipe();
        for _ in 0..100 {
            pipeline.incr("compat:n", 1);
        }
        let replies: Vec<i64> = pipeline.query(&mut connection)?;
        check(replies[99] == 100, "pipeline");
        // Its connection to a cluster takes no transactions.
        return load(move || client.get_connection(), &url, false);
    }
    let sentinel = arguments[1] == "sentinel-port";
    let node = format!("redis://127.0.0.1:{}", arguments[if sentinel { 3 } else { 2 }]);
    let connect = move || {
        if !sentinel {
            return redis::Client::open(node.as_str())?.get_connection();
        }
        let nodes = vec![node.clone()];
        SentinelClient::build(nodes, "mymaster".into(), None, SentinelServerType::Master)?
            .get_connection()
    };
    let mut connection = connect()?;
    first(&mut connection)?;
    let mut pipeline = redis::pipe();
    for _ in 0..100 {
        pipeline.incr("compat:n", 1);
    }
    let replies: Vec<i64> = pipeline.query(&mut connection)?;
    check(replies[99] == 100, "pipeline");
    load(connect, &url, true)
}
