//! Spreading leaders. At first, `h000` leads every cluster.

use wheelhouse_kinds::fleet::ControlPlaneReplica;
use wheelhouse_kinds::fleet::annotations::TRANSFER_LEADERSHIP;

use super::*;
use crate::leaders::TRANSFERS_PER_HOST;

fn led(service: &Service) -> Vec<usize> {
    tally(service.api.view.list::<Cluster>(None).map(|cluster| cluster.status.as_ref().unwrap().leader.clone())).into_values().collect()
}

#[test]
fn leaders_spread_a_few_at_a_time_once_they_have_settled_and_then_stay() {
    let mut service = Service::new(3, 3);
    service.add_clusters(18, 3);
    service.run(290);
    assert_eq!(led(&service), [18]);
    service.run(120);
    assert_eq!(led(&service), [7, 6, 5]);
    assert_eq!(tally(service.transfers.iter().map(|(at, ..)| *at)).into_values().max(), Some(TRANSFERS_PER_HOST));
    service.api.elect_leader();
    service.run(400);
    assert_eq!(service.transfers.len(), 11, "each leader has moved once");
    assert!(service.api.view.list::<ControlPlaneReplica>(None).all(|replica| TRANSFER_LEADERSHIP.text(&replica.metadata).is_none()));
}

#[test]
fn idle_clusters_neither_count_nor_move() {
    let mut service = Service::new(3, 3);
    service.idle = service.add_clusters(12, 3).into_iter().skip(3).collect();
    service.run(400);
    let [(_, moved, _)] = &service.transfers[..] else { panic!("{:?}", service.transfers) };
    assert!(!service.idle.contains(moved));
}

#[test]
fn leaders_go_neither_to_a_cordoned_host_nor_to_one_that_has_just_returned() {
    let mut service = Service::new(3, 3);
    service.add_clusters(6, 3);
    service.run(3);
    service.patch_host("h001", json!({"spec": {"unschedulable": true}}));
    service.set_down("h002", true);
    service.run(400);
    service.set_down("h002", false);
    service.run(290);
    assert_eq!(service.transfers, []);
    service.run(60);
    assert_eq!(service.transfers.iter().map(|(.., [_, to])| to.as_str()).collect::<Vec<_>>(), ["h002"; 2]);
}
