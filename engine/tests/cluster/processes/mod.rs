//! The nodes of the example as processes. `CLUSTER_BIN` names its program.

mod faults;
mod few_ports;
mod history;
mod nodes;
mod proxy;
