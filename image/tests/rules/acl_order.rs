//! An authorizer applies the differences of ACLs one by one.

use crate::support::*;
use fastrand::Rng;
use kraftlog_image::effects::{AccessRequest, access};
use kraftlog_image::{Acl, Difference, Image};
use std::collections::BTreeMap;
use std::net::Ipv4Addr;

const ALL: i8 = 2;
const WRITE: i8 = 4;
const DESCRIBE: i8 = 8;
const PATTERNS: [(&str, i8); 4] =
    [("*", Acl::LITERAL), ("orders", Acl::LITERAL), ("payments", Acl::LITERAL), ("pay", Acl::PREFIXED)];

fn random_acl(rng: &mut Rng) -> Vec<u8> {
    let (resource_name, pattern_type) = rng.choice(PATTERNS).unwrap();
    record!(
        AccessControlEntryRecord,
        id: id(rng.u64(..)),
        resource_type: Acl::TOPIC,
        resource_name,
        pattern_type,
        principal: rng.choice(["User:*", "User:guest"]).unwrap(),
        host: "*",
        operation: rng.choice([AccessRequest::READ, ALL]).unwrap(),
        permission_type: rng.choice([Acl::ALLOW, Acl::DENY]).unwrap()
    )
}

fn requests() -> Vec<AccessRequest> {
    let mut requests = Vec::new();
    for topic in ["orders", "payments", "payroll", "other"] {
        for user in ["User:guest", "User:other"] {
            requests.extend([AccessRequest::READ, WRITE, DESCRIBE].map(|operation| {
                AccessRequest::new(user, Ipv4Addr::LOCALHOST.into(), operation, Acl::TOPIC, topic)
            }));
        }
    }
    requests
}

#[test]
fn no_state_in_between_allows_what_both_images_deny() {
    let requests = requests();
    for seed in 0..2000 {
        let mut rng = Rng::with_seed(seed);
        let acls = [(); 6].map(|()| random_acl(&mut rng));
        let [before, after] = [(); 2].map(|()| loaded(acls.iter().filter(|_| rng.bool()).cloned()));
        let mut held = BTreeMap::from_iter(before.acls().iter().map(|(id, acl)| (*id, acl)));

        for difference in before.differences(&after) {
            let Difference::Acl(id, change) = difference else { panic!("{difference:?}") };
            assert_eq!(held.remove(&id), change.before, "seed {seed}");
            held.extend(change.after.map(|acl| (id, acl)));

            for (request, everyone) in requests.iter().flat_map(|request| [(request, false), (request, true)])
            {
                let grants = |image: &Image| access(image.acls().values(), request).is_granted(everyone);
                let is_granted = access(held.values().copied(), request).is_granted(everyone);
                assert!(
                    !is_granted || grants(&before) || grants(&after),
                    "seed {seed}: {request:?} by {held:?}"
                );
            }
        }
        assert!(held.into_values().eq(after.acls().values()), "seed {seed}");
    }
}
