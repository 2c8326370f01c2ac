//! The arguments of `top`.

use pinnace_core::report::usage::UsageOrder;

#[derive(Clone, Debug, clap::Args)]
pub struct TopArgs {
    /// List the tasks of this stack, service or node
    pub target: Option<String>,
    /// Measure all nodes and their disks, with a temporary service
    #[arg(long)]
    pub all_nodes: bool,
    /// Sort by this column, highest first
    #[arg(long, value_name = "BY", default_value = "cpu", help_heading = "Output")]
    pub sort: SortArg,
}

#[derive(Clone, Copy, Debug, clap::ValueEnum)]
pub enum SortArg {
    Cpu,
    #[value(alias = "mem")]
    Memory,
    Disk,
    Name,
}

impl From<SortArg> for UsageOrder {
    fn from(sort: SortArg) -> Self {
        match sort {
            SortArg::Cpu => Self::Cpu,
            SortArg::Memory => Self::Memory,
            SortArg::Disk => Self::Disk,
            SortArg::Name => Self::Name,
        }
    }
}
