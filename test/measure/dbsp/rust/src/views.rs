//! The two views of customers and orders, which are tables with keys.

use crate::{
    input::Lines,
    job::{Events, Job, cpu_seconds},
    rows::{Indexed, Rows, row},
    text::Text,
};
use dbsp::{
    Runtime,
    algebra::UnimplementedSemigroup,
    operator::{Fold, Update},
    utils::{Tup2, Tup3},
};
use std::{mem, thread, time::Duration};

row!(Order { customer: i32, day: i32, status: Text, amount: i64 });

/// The name and the region.
type Customer = Tup2<Text, Text>;

/// The change of a row with a key.
type Change<K, V> = Tup2<K, Update<V, ()>>;

/// Loads the tables, and then applies the changes if they are the stream. It returns the CPU seconds at the start of
/// the stream.
pub fn run(job: &Job, has_changes: bool) -> f64 {
    let rows = job.rows.clone();
    let (mut circuit, (mut to_customers, mut to_orders)) = Runtime::init_circuit(1, move |c| {
        let (customers, to_customers) = c.add_input_map::<i32, Customer, (), _>(|_, _| {});
        let (orders, to_orders) = c.add_input_map::<i64, Order, (), _>(|_, _| {});
        views(customers, orders, &rows);
        Ok((to_customers, to_orders))
    })
    .unwrap();
    let mut feed = |name: &str, pace| {
        let (mut lines, has_customers) = (job.open(name), name == "customers");
        let read = |events: &mut _| read(&mut lines, has_customers, events);
        job.feed(&mut circuit, pace, read, |(customers, orders)| {
            to_customers.append(customers);
            to_orders.append(orders);
        });
    };

    let mut began = cpu_seconds();
    let step = if has_changes { 40_000 } else { job.step };
    feed("customers", (step, Duration::ZERO));
    feed("orders", (step, Duration::ZERO));
    if has_changes {
        thread::sleep(Duration::from_secs(1)); // for the merges of the load
        began = cpu_seconds();
        feed("changes", (job.step, job.pause));
    }
    mem::forget(circuit); // freeing the state is no part of the work
    began
}

/// Adds the change of the next line, and reports whether there was one.
fn read(
    lines: &mut Lines,
    has_customers: bool,
    events: &mut Events<Change<i32, Customer>, Change<i64, Order>>,
) -> bool {
    let Some(mut f) = lines.fields() else { return false };
    let ((is_deletion, is_customer), id) = (f.envelope(), f.int());
    if has_customers || is_customer {
        let row = if is_deletion { Update::Delete } else { Update::Insert(Tup2(f.text(), f.text())) };
        events.0.push(Tup2(id as i32, row));
    } else if is_deletion {
        events.1.push(Tup2(id, Update::Delete));
    } else {
        let row = Order { customer: f.int() as i32, day: f.day(), status: f.text(), amount: f.int() };
        events.1.push(Tup2(id, Update::Insert(row)));
    }
    true
}

/// Adds both views, which read one index of the orders by customer.
fn views(customers: Indexed<i32, Customer>, orders: Indexed<i64, Order>, rows: &Rows) {
    let orders = orders.map_index(|(_, o)| (o.customer, Tup3(o.day, o.amount, &*o.status.0 == "paid")));
    let by_day = orders
        .join_index(&customers, |_, &Tup3(day, amount, is_paid), Tup2(_, region)| {
            is_paid.then(|| (Tup2(day, region.clone()), amount))
        })
        .aggregate_linear_postprocess(|amount| Tup2(1i64, *amount), |sums| sums);
    rows.collect(&by_day, |Tup2(day, region), Tup2(count, sum)| format!("{day}|{region}|{count}|{sum}"));

    let add = |Tup3(count, sum, latest): &mut Tup3<i64, i64, i32>, order: &Tup3<i32, i64, bool>, weight: i64| {
        let Tup3(day, amount, _) = *order;
        (*count, *sum, *latest) = (*count + weight, *sum + weight * amount, day.max(*latest));
    };
    let totals = orders.aggregate(Fold::<_, _, UnimplementedSemigroup<_>, _, _>::with_output(Tup3(0, 0, 0), add, Some));
    let by_customer = customers.left_join_index(&totals, |id, Tup2(name, _), t| Some((*id, Tup2(name.clone(), *t))));
    rows.collect(&by_customer, |id, Tup2(name, totals)| match totals {
        Some(Tup3(count, sum, latest)) => format!("{id}|{name}|{count}|{sum}|{latest}"),
        None => format!("{id}|{name}|0||"),
    });
}
