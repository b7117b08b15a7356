//! The queries of Nexmark. Each returns the CPU seconds at the start of its stream.
//!
//! The files only append, which flyball-sql knows too. So q4, q9 and q18 keep only the best row, by `chain_aggregate`.

use crate::{
    input::Fields,
    job::{Events, Job, cpu_seconds},
    rows::{Indexed, Rows, row},
    text::Text,
};
use dbsp::{
    CmpFunc, DBData, IndexedZSetHandle, Runtime,
    utils::{Tup2, Tup3, Tup4},
};
use std::{cmp::Ordering, mem};

row!(Bid { at: i64, bidder: i64, price: i64, channel: Text, url: Text, extra: Text });
row!(Auction {
    at: i64,
    expires: i64,
    initial: i64,
    reserve: i64,
    seller: i64,
    category: i64,
    item: Text,
    description: Text,
    extra: Text,
});

/// Returns the time, the key and the other columns of a line. It leaves out those that its query does not use.
type Parser<K, V> = fn(Fields) -> (i64, K, V);

/// Runs a query on auctions and bids, in the order of their times.
fn run<A: DBData, K: DBData, B: DBData>(
    job: &Job,
    auction: Option<Parser<i64, A>>,
    bid: Parser<K, B>,
    query: fn(Indexed<i64, A>, Indexed<K, B>, &Rows),
) -> f64 {
    let rows = job.rows.clone();
    let (mut circuit, (to_auctions, to_bids)) = Runtime::init_circuit(1, move |c| {
        let (auctions, to_auctions): (_, IndexedZSetHandle<i64, A>) = c.add_input_indexed_zset();
        let (bids, to_bids): (_, IndexedZSetHandle<K, B>) = c.add_input_indexed_zset();
        query(auctions, bids, &rows);
        Ok((to_auctions, to_bids))
    })
    .unwrap();
    let (mut auctions, mut bids, began) = (job.open("auctions"), job.open("bids"), cpu_seconds());
    let mut next_auction = move || auction.and_then(|parse| auctions.fields().map(parse));
    let (mut a, mut b) = (next_auction(), bids.fields().map(bid));
    let read = |(some_auctions, some_bids): &mut Events<_, _>| {
        if let Some((_, k, v)) = a.take_if(|a| b.as_ref().is_none_or(|b| a.0 <= b.0)) {
            some_auctions.push(Tup2(k, Tup2(v, 1)));
            a = next_auction();
        } else if let Some((_, k, v)) = b.take() {
            some_bids.push(Tup2(k, Tup2(v, 1)));
            b = bids.fields().map(bid);
        } else {
            return false;
        }
        true
    };
    job.feed(&mut circuit, (job.step, job.pause), read, |(auctions, bids)| {
        to_auctions.append(auctions);
        to_bids.append(bids);
    });
    mem::forget(circuit); // freeing the state is no part of the work
    began
}

fn auction(mut f: Fields) -> (i64, i64, Auction) {
    let (id, item, description, initial, reserve) = (f.int(), f.text(), f.text(), f.int(), f.int());
    let (at, expires, seller, category, extra) = (f.time(), f.time(), f.int(), f.int(), f.text());
    (at, id, Auction { at, expires, initial, reserve, seller, category, item, description, extra })
}

fn bid(mut f: Fields) -> (i64, i64, Bid) {
    let (id, bidder, price) = (f.int(), f.int(), f.int());
    let (channel, url, at, extra) = (f.text(), f.text(), f.time(), f.text());
    (at, id, Bid { at, bidder, price, channel, url, extra })
}

fn show_bid(auction: i64, b: &Bid) -> String {
    format!("{auction}|{}|{}|{}|{}|{}|{}", b.bidder, b.price, b.channel, b.url, b.at, b.extra)
}

fn show_auction(a: &Auction) -> String {
    let Auction { at, expires, initial, reserve, seller, category, item, description, extra } = a;
    format!("{item}|{description}|{initial}|{reserve}|{at}|{expires}|{seller}|{category}|{extra}")
}

/// Computes the average of the winning bids in each category.
pub fn q4(job: &Job) -> f64 {
    let auction: Parser<_, _> = |mut f| {
        let (id, at, expires, category) = (f.int(), f.skip(4).time(), f.time(), f.skip(1).int());
        (at, id, Tup3(at, expires, category))
    };
    let bid: Parser<_, _> = |mut f| {
        let (id, price, at) = (f.int(), f.skip(1).int(), f.skip(2).time());
        (at, id, Tup2(at, price))
    };
    run(job, Some(auction), bid, |auctions, bids, rows| {
        let prices = bids
            .join_index(&auctions, |id, &Tup2(at, price), &Tup3(opened, expires, category)| {
                (opened..=expires).contains(&at).then_some((Tup2(*id, category), price))
            })
            .chain_aggregate(|price, _| *price, |most, price, _| most.max(*price))
            .map_index(|(Tup2(_, category), price)| (*category, *price))
            .aggregate_linear_postprocess(|price| Tup2(1i64, *price), |Tup2(count, sum)| sum / count);
        rows.collect(&prices, |category, price| format!("{category}|{price}"));
    })
}

/// Computes the winning bid of each auction.
pub fn q9(job: &Job) -> f64 {
    let bid: Parser<_, _> = |mut f| {
        let (id, bidder, price, at, extra) = (f.int(), f.int(), f.int(), f.skip(2).time(), f.text());
        (at, id, Tup4(-price, at, bidder, extra)) // the best bid is the least
    };
    run(job, Some(auction), bid, |auctions, bids, rows| {
        let winners = bids
            .join_index(&auctions, |id, b, a| {
                (a.at..=a.expires).contains(&b.1).then(|| (*id, Tup2(b.clone(), a.clone())))
            })
            .chain_aggregate(|row, _| row.clone(), |best, row, _| if *row < best { row.clone() } else { best });
        rows.collect(&winners, |id, Tup2(Tup4(price, at, bidder, extra), a)| {
            format!("{id}|{}|{id}|{bidder}|{}|{at}|{extra}", show_auction(a), -price)
        });
    })
}

/// Computes the last bid of each bidder for each auction.
pub fn q18(job: &Job) -> f64 {
    let by_bidder: Parser<_, _> = |f| {
        let (at, id, b) = bid(f);
        (at, Tup2(id, b.bidder), b)
    };
    run::<(), _, _>(job, None, by_bidder, |_, bids, rows| {
        let last = bids.chain_aggregate(|b, _| b.clone(), |last, b, _| if b.at > last.at { b.clone() } else { last });
        rows.collect(&last, |Tup2(id, _), b| show_bid(*id, b));
    })
}

struct ByPrice;

impl CmpFunc<Bid> for ByPrice {
    fn cmp(a: &Bid, b: &Bid) -> Ordering {
        b.price.cmp(&a.price).then_with(|| a.cmp(b))
    }
}

/// Computes the ten highest bids of each auction.
pub fn q19(job: &Job) -> f64 {
    run::<(), _, _>(job, None, bid, |_, bids, rows| {
        let best = bids.topk_row_number_custom_order::<ByPrice, _, _>(10, |place, b| Tup2(place, b.clone()));
        rows.collect(&best, |id, Tup2(place, b)| format!("{}|{place}", show_bid(*id, b)));
    })
}

/// Joins the bids with the auctions of one category.
pub fn q20(job: &Job) -> f64 {
    run(job, Some(auction), bid, |auctions, bids, rows| {
        let auctions = auctions.filter(|(_, a)| a.category == 10);
        let pairs = bids.join_index(&auctions, |id, b, a| Some((*id, Tup2(b.clone(), a.clone()))));
        rows.collect(&pairs, |id, Tup2(b, a)| format!("{}|{}", show_bid(*id, b), show_auction(a)));
    })
}
