//! A broker, as the leader sees it. It fetches all records, and stores nothing.

use kraftlog::FetchAnswer;
use kraftlog::prelude::*;
use kraftlog::quorum::{Request, Response};
use kraftlog_codecs::batch::BatchHeader;
use std::time::Duration;
use tokio::time::sleep;

const FIRST_ID: i32 = 1000;
/// In the place of the broker's network and disk.
const PAUSE: Duration = Duration::from_millis(1);

/// Fetches without an end. `request` is that of a follower which has all records.
pub(super) async fn fetch(leader: Member, mut request: FetchRequest, number: usize) {
    request.replica.id = NodeId(FIRST_ID + number as i32);

    loop {
        let response = leader.answer(Request::Fetch(request.clone()), sleep).await;
        let Ok(Response::Fetch(answer, _)) = response else { panic!("an observer got {response:?}") };
        let Ok(FetchReply::Log(FetchAnswer::Records { bytes, high_watermark })) = answer.result else {
            panic!("an observer got {:?}", answer.result)
        };

        let Wanted::Records { mut position, .. } = request.wanted else { panic!("the follower is behind") };
        position.end_offset = end_of(&bytes).unwrap_or(position.end_offset);
        request.wanted = Wanted::Records { position, high_watermark };
        sleep(PAUSE).await;
    }
}

/// The offset after the last complete batch. Of the others, it reads only the length.
fn end_of(mut bytes: &[u8]) -> Option<Offset> {
    let mut last = None;
    while let Some((batch, rest)) = BatchHeader::frame(bytes).ok().and_then(|len| bytes.split_at_checked(len))
    {
        (last, bytes) = (Some(batch), rest);
    }
    Some(Offset(BatchHeader::parse(last?).expect("a valid batch").next_offset()))
}
