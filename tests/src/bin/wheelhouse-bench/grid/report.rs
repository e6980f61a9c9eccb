//! Prints the cells, worst first: as JSON lines, and as a table on standard error.

use anyhow::{Result, ensure};
use serde_json::json;

use crate::figure::Figure;
use crate::peers::{Kubernetes, Missing};

/// Microseconds of CPU time per operation.
pub struct Costs {
    pub ours: f64,
    pub peer: Option<f64>,
    pub floor: Option<f64>,
}

impl Costs {
    /// Lower is worse. Without a peer, the worst cell is the one farthest from its floor.
    fn rank(&self) -> f64 {
        self.peer.or(self.floor).map_or(f64::INFINITY, |other| other / self.ours)
    }
}

/// Fails if a cell is invalid.
pub fn print(part: &str, mut cells: Vec<(String, Result<Costs>)>, peer: &Result<Kubernetes, Missing>) -> Result<()> {
    let rank = |costs: &Result<Costs>| costs.as_ref().map_or(0.0, Costs::rank);
    cells.sort_by(|(_, one), (_, other)| rank(one).total_cmp(&rank(other)));
    for (cell, costs) in &cells {
        let name = format!("{part}/{cell}");
        match costs {
            Ok(costs) => figure(name, costs, peer).print(),
            Err(error) => println!("{}", json!({"name": name, "invalid": format!("{error:#}")})),
        }
    }
    eprintln!("\n| Cell | CPU per operation, us | Kubernetes | Times less | Floor | Times the floor |\n|---|---|---|---|---|---|");
    for (cell, costs) in &cells {
        eprintln!("| {cell} | {} |", costs.as_ref().map_or_else(|error| format!("invalid: {error:#}"), columns));
    }
    let invalid: Vec<_> = cells.iter().filter(|(_, costs)| costs.is_err()).map(|(cell, _)| cell.as_str()).collect();
    ensure!(invalid.is_empty(), "invalid cells: {}", invalid.join(", "));
    let logarithms: Vec<_> =
        cells.iter().filter_map(|(_, costs)| costs.as_ref().ok().and_then(|costs| Some((costs.peer? / costs.ours).ln()))).collect();
    if !logarithms.is_empty() {
        let mean = (logarithms.iter().sum::<f64>() / logarithms.len() as f64).exp();
        Figure::new(format!("{part}_geometric_mean"), mean, "times less CPU time than Kubernetes").print();
    }
    Ok(())
}

fn figure(name: String, costs: &Costs, peer: &Result<Kubernetes, Missing>) -> Figure {
    let figure = Figure::new(name, costs.ours, "us over all servers, per operation").cost().floor(costs.floor);
    match (peer, costs.peer) {
        (Ok(peer), Some(cost)) => {
            let with = if peer.has_controllers() { "with" } else { "without" };
            figure.peer(format!("{}, {with} controllers and scheduler", peer.description()), cost).note(peer.flaw())
        }
        (Ok(_), None) => figure,
        (Err(Missing(variable)), _) => figure.without_peer(variable),
    }
}

fn columns(costs: &Costs) -> String {
    let peer = costs.peer.map_or_else(|| "|".to_owned(), |peer| format!("{peer:.0} | {:.1}", peer / costs.ours));
    let floor = costs.floor.map_or_else(|| "|".to_owned(), |floor| format!("{floor:.0} | {:.1}", costs.ours / floor));
    format!("{:.0} | {peer} | {floor}", costs.ours)
}
