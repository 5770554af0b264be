//! Identities with which a node starts, although they are probably wrong.

use super::support::{DIR_A, DIR_B, DYNAMIC, ID, OTHER_ID, Place, STATIC};

fn config(host: &str, servers: &str) -> String {
    format!("{DYNAMIC}listeners=CONTROLLER://{host}:9093\ncontroller.quorum.bootstrap.servers={servers}\n")
}

fn check_start(place: &Place) -> String {
    let ran = place.run(&["check-start", "-c", "F"]);
    assert_eq!(ran.code, 0, "{}{}", ran.out, ran.err);
    ran.out
}

#[test]
fn a_voter_that_other_machines_cannot_reach_is_named_until_it_advertises_its_host() {
    for (host, stored) in
        [("", "localhost"), ("0.0.0.0", "localhost"), ("127.0.1.1", "127.0.1.1"), ("[::]", "[::]")]
    {
        let text = config(host, "localhost:9093,ctrl-2.example:9093");
        let place = Place::new(&text);
        let ran = place.format(&["--standalone"]);
        assert_eq!(ran.code, 0, "{}", ran.err);
        for printed in [ran.err, check_start(&place)] {
            let advice = "put CONTROLLER://HOST:9093 into its advertised.listeners";
            assert!(
                printed.contains(&format!("node 1 at {stored}:9093,")) && printed.contains(advice),
                "{printed}"
            );
        }
        place.write("F", text + "advertised.listeners=CONTROLLER://ctrl-1.example:9093\n");
        assert!(!check_start(&place).contains("Warning"));
    }
}

#[test]
fn a_loopback_address_among_the_initial_controllers_is_named() {
    let place = Place::new(&config("ctrl-1.example", "localhost:9093"));
    let ran = place.format(&[
        "--initial-controllers",
        &format!("1@ctrl-1.example:9093:{DIR_A},2@localhost:9094:{DIR_B}"),
    ]);
    for printed in [ran.err, check_start(&place)] {
        assert!(printed.contains("node 2 at localhost:9094,"), "{printed}");
    }
}

#[test]
fn a_quorum_on_one_machine_and_static_voters_get_no_warning() {
    let local = config("", "LOCALHOST:9093,127.0.0.1:9094,[::1]:9095,0.0.0.0:9096");
    let listed = format!("{STATIC}controller.quorum.voters=1@localhost:9093,2@ctrl-2.example:9093\n");
    for (text, more) in [(&local[..], &["--standalone"][..]), (DYNAMIC, &["--standalone"]), (&listed, &[])] {
        let place = Place::new(text);
        let ran = place.format(more);
        assert_eq!((ran.code, &*ran.err), (0, ""));
        assert!(!check_start(&place).contains("Warning"), "{text}");
    }
}

#[test]
fn a_key_with_two_values_in_meta_properties_is_named_with_both_lines() {
    let place = Place::new(STATIC);
    assert_eq!(place.format(&[]).code, 0);
    let sound = format!("version=1\ncluster.id={ID}\nnode.id=1\ndirectory.id={DIR_A}\n");
    for (key, other, line) in [("cluster.id", OTHER_ID, 3), ("node.id", "2", 4), ("directory.id", DIR_B, 5)] {
        place.write("d1/meta.properties", format!("{key}={other}\n{sound}"));
        let out = check_start(&place);
        let warning = format!("Warning: d1/meta.properties, line {line}: {key} has another value in line 1;");
        assert!(out.contains(&warning) && out.contains("put a # before the other line"), "{out}");
        place.write("d1/meta.properties", format!("#{key}={other}\n{sound}"));
        assert!(!check_start(&place).contains("Warning"));
    }
    place.write("d1/meta.properties", sound.repeat(2));
    assert!(!check_start(&place).contains("Warning"));
}
