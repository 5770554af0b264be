//! Stores in a real S3 server. Each command has static keys and an endpoint on 127.0.0.1.

use super::proxy::{self, Fault};
use super::{RECIPIENT, add_large_records, expect, place};
use crate::observe::quorum::{Observing, get, listen, quorum, until};
use crate::support::{Place, Ran};
use serde_json::Value;
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::channel;

struct Server {
    process: Child,
    address: String,
    _dir: tempfile::TempDir,
}

impl Server {
    fn start() -> Server {
        let (dir, free) = (tempfile::tempdir().unwrap(), [(); 8].map(|()| listen()));
        let ports = free.map(|(listener, _)| listener.local_addr().unwrap().port().to_string());
        let mut command = Command::new(concat!(env!("CARGO_MANIFEST_DIR"), "/../operators/tests/s3-server"));
        let process =
            command.arg(dir.path()).args(&ports).stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();
        let mut server = Server { process, address: format!("127.0.0.1:{}", ports[0]), _dir: dir };
        until(|| {
            assert_eq!(
                server.process.try_wait().unwrap(),
                None,
                "the server has ended; WEED must name the program of SeaweedFS"
            );
            server.curl(&["-XPUT"], "");
            server.curl(&["-XPUT", "-dx"], "/ready")
        });
        server
    }

    /// The path can have a range, as in `[1-9]`.
    fn curl(&self, options: &[&str], path: &str) -> bool {
        let mut curl = Command::new("curl");
        curl.args(["-qsf", "--noproxy", "*", "--aws-sigv4", "aws:amz:us-east-1:s3", "-utest:test-secret"]);
        curl.args([
            "-Hx-amz-content-sha256: UNSIGNED-PAYLOAD",
            "-Hcontent-type: application/octet-stream",
            "--fail-early",
        ]);
        curl.args(options)
            .arg(format!("http://{}/bucket{path}", self.address))
            .output()
            .unwrap()
            .status
            .success()
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        let _ = self.process.kill().and_then(|()| self.process.wait());
    }
}

fn command(place: &Place, endpoint: &str, line: &str) -> Command {
    let mut command = place.command(&Vec::from_iter(line.split(' ')));
    command.env_clear().env("AWS_ENDPOINT_URL", format!("http://{endpoint}")).env("TMPDIR", place.path(""));
    command.env("AWS_ACCESS_KEY_ID", "test").env("AWS_SECRET_ACCESS_KEY", "test-secret");
    command
}

fn run(place: &Place, endpoint: &str, line: &str) -> Ran {
    command(place, endpoint, line).output().unwrap().into()
}

/// Returns the path of the backup in the bucket.
fn back_up(place: &Place, endpoint: &str, dir: &str, prefix: &str) -> String {
    let ran = expect(
        run(
            place,
            endpoint,
            &format!("backup {dir} --to s3://bucket/{prefix} --recipient {RECIPIENT} --output json"),
        ),
        0,
        "",
    );
    serde_json::from_str::<Value>(&ran.out).unwrap()["file"].as_str().unwrap().replace("s3://bucket", "")
}

/// All backups that count can be replayed. Returns where the newest one ends.
fn sound_end(place: &Place, server: &Server, prefix: &str) -> i64 {
    let ran = run(
        place,
        &server.address,
        &format!("verify s3://bucket/{prefix} --identity key --deep --output json"),
    );
    let lines = serde_json::from_str::<Value>(&ran.out).expect(&ran.err)["lines"].take();
    let problems = lines[0]["problems"].as_array().unwrap();
    assert!(
        lines[1].is_null() && problems.iter().all(|problem| problem["verdict"] == "incomplete"),
        "{}",
        ran.out
    );
    lines[0]["endOffset"].as_i64().unwrap()
}

/// One server serves all cases.
#[test]
#[ignore = "needs SeaweedFS and curl; `.ci/long s3` runs it"]
fn with_a_real_server() {
    let server = &Server::start();
    let cases = [
        faults_of_the_network,
        lies_of_the_server,
        kills_during_uploads,
        long_listing,
        damage_and_refusals,
        silent_server,
    ];
    std::thread::scope(|scope| cases.into_iter().for_each(|case| drop(scope.spawn(move || case(server)))));
}

fn faults_of_the_network(server: &Server) {
    let place = place();
    let faults = [
        Fault::Status(500),
        Fault::Status(503),
        Fault::LostAnswer,
        Fault::CutRequest,
        Fault::CutAnswer,
        Fault::Delay,
    ];
    // Each request meets a fault once; with each seed, another one.
    for seed in 0..faults.len() {
        let mut count = 0;
        let proxy = proxy::start(&server.address, move |_| {
            count += 1;
            if count % 2 == 1 { faults[(seed + count / 2) % faults.len()] } else { Fault::None }
        });
        back_up(&place, &proxy, "late", &format!("faults-{seed}"));
        expect(run(&place, &proxy, &format!("diff s3://bucket/faults-{seed} late --identity key")), 0, "");
        assert_eq!(sound_end(&place, server, &format!("faults-{seed}")), 1134);
    }
}

fn lies_of_the_server(server: &Server) {
    let place = place();
    back_up(&place, &server.address, "early", "lies");
    for (method, ending, fault) in [
        ("PUT", ".age HTTP/1.1", Fault::Swallow),
        ("PUT", ".json HTTP/1.1", Fault::Swallow),
        ("GET", ".age HTTP/1.1", Fault::WrongByte),
        ("PUT", ".json HTTP/1.1", Fault::Status(403)),
    ] {
        let proxy = proxy::start(&server.address, move |line| {
            if line.starts_with(method) && line.ends_with(ending) { fault } else { Fault::None }
        });
        expect(
            run(
                &place,
                &proxy,
                &format!("backup late --to s3://bucket/lies --recipient {RECIPIENT} --keep 1s"),
            ),
            3,
            "s3://bucket/lies",
        );
        assert_eq!(sound_end(&place, server, "lies"), 438, "{fault:?}");
    }
}

/// The archive has more than one part. The writer is killed before each of its requests.
fn kills_during_uploads(server: &Server) {
    let place = place();
    let leader = quorum(&place, "leader");
    let line = "backup leader --to s3://bucket/kills --no-encryption";
    expect(run(&place, &server.address, line), 0, "backed up");
    let before = leader.log().end_offset().0;
    add_large_records(&leader, 400);
    for request in 3.. {
        let ((reached, wait), (killed, held), mut count) = (channel(), channel::<()>(), 0);
        let proxy = proxy::start(&server.address, move |line| {
            count += 1;
            if count != request {
                return Fault::None;
            }
            reached.send(line.to_owned()).unwrap();
            let _ = held.recv();
            Fault::CutRequest
        });
        let mut writer = command(&place, &proxy, line).spawn().unwrap();
        let at = wait.recv_timeout(std::time::Duration::from_secs(120)).unwrap();
        writer.kill().and_then(|()| writer.wait()).unwrap();
        drop(killed);
        assert_eq!(sound_end(&place, server, "kills"), before, "killed at {at}");
        if at.starts_with("PUT") && at.contains(".json") {
            assert!(request >= 8, "the upload had only one part");
            break;
        }
    }
    expect(run(&place, &server.address, line), 0, "backed up");
    assert_eq!(sound_end(&place, server, "kills"), before + 400);
    assert_eq!(crate::support::left_overs(&place.path("")).len(), 0);
}

/// The real backups come after 2,500 objects of older ones.
fn long_listing(server: &Server) {
    let place = place();
    let early = back_up(&place, &server.address, "early", "long");
    let start = early.rsplitn(5, '_').last().unwrap();
    let old = format!(
        "{start}_0000000001_000000000000-000000000001_20200101T000000Z_00000000000[10001-11250].tar.gz{{,.json}}"
    );
    assert!(server.curl(&["-XPUT", "-dx", "-Z", "--parallel-max", "4"], &old));
    assert!(back_up(&place, &server.address, "late", "long").starts_with(start));
    expect(run(&place, &server.address, "verify s3://bucket/long --identity key"), 1, "1252 backup(s)");
    expect(run(&place, &server.address, "diff s3://bucket/long late --identity key"), 0, "");
    // The years since the old ones are a jump. The minutes between the two real ones count.
    let keep = "backup late --to s3://bucket/long --no-encryption --keep 1min";
    expect(run(&place, &server.address, keep), 0, "removed 1250 old");
    assert_eq!(sound_end(&place, server, "long"), 1134);
}

fn damage_and_refusals(server: &Server) {
    let (place, at) = (place(), &server.address);
    expect(run(&place, at, "verify s3://bucket/damage"), 1, "Verdict: no backup");
    expect(run(&place, at, "verify s3://no-bucket/damage"), 3, "create the bucket");
    expect(run(&place, at, "backup late --to s3://bucket/damage"), 2, "--no-encryption");
    let mut wrong = command(&place, at, "verify s3://bucket/damage");
    let ran = expect(
        wrong.env("AWS_SECRET_ACCESS_KEY", "hidden").output().unwrap().into(),
        3,
        "check AWS_ACCESS_KEY_ID",
    );
    assert!(!ran.err.contains("hidden"), "{}", ran.err);

    let late = back_up(&place, at, "late", "damage");
    let plan = expect(run(&place, at, "restore -c F --from s3://bucket/damage --identity key"), 0, "");
    assert!(
        plan.out.lines().last().unwrap().contains(&format!("--from s3://bucket{late} --identity /")),
        "{}",
        plan.out
    );
    expect(run(&place, at, &format!("verify s3://bucket{late} --identity key")), 0, "Verdict: sound");
    expect(run(&place, at, "verify s3://bucket/damage --identity other-key"), 1, "Verdict: wrong key");
    for (options, text) in [(&["-XPUT", "-dx"][..], "is damaged"), (&["-XDELETE"], "is missing")] {
        assert!(server.curl(options, &late));
        expect(run(&place, at, "verify s3://bucket/damage"), 1, text);
        expect(run(&place, at, "restore -c F --from s3://bucket/damage --identity key --yes"), 3, &late);
    }
    back_up(&place, at, "late", "damage");
    expect(run(&place, at, "restore -c F --from s3://bucket/damage --identity key --yes"), 0, "Restored");
}

fn silent_server(_: &Server) {
    let (place, (silent, endpoint)) = (Place::empty(), listen());
    let leader = quorum(&place, "leader");
    let line = "observe -c F --dir copy --status-listener 127.0.0.1:0 --backup-to s3://bucket/silent --no-encryption";
    let mut observer = Observing::spawn(command(&place, &endpoint, line));
    let (address, _request) =
        (observer.wait_for("serving /metrics and /ready on "), silent.accept().unwrap());
    leader.create_topic("orders").unwrap();
    until(|| {
        get(&address, "/metrics").contains(&format!("committed_offset {}\n", leader.log().end_offset()))
    });
    assert_eq!(observer.signal(rustix::process::Signal::TERM), Some(1));
    observer.wait_for("the backup did not end in time");
}
