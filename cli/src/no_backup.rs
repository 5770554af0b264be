//! Stands for `backup` in a build without that feature: each path is a directory.

pub(crate) mod sources {
    use crate::exit::Failure;
    use crate::state::point::Point;
    use clap::Args;
    use kraftlog::Offset;
    use std::ops::ControlFlow;
    use std::path::{Path, PathBuf};

    #[derive(Args, Clone)]
    pub(crate) struct ReadArgs {}

    #[derive(Args, Clone)]
    pub(crate) struct PickArgs {}

    pub(crate) struct Sources;

    impl ReadArgs {
        pub(crate) fn words(&self) -> Vec<String> {
            Vec::new()
        }
    }

    impl PickArgs {
        pub(crate) fn words(&self) -> Vec<String> {
            Vec::new()
        }

        pub(crate) fn to_show(&self, paths: &[PathBuf]) -> Result<(Sources, Vec<PathBuf>), Failure> {
            Ok((Sources, paths.to_vec()))
        }

        pub(crate) fn with_explicit_line(
            &self,
            paths: &[PathBuf],
        ) -> Result<(Sources, Vec<PathBuf>), Failure> {
            self.to_show(paths)
        }
    }

    impl Sources {
        pub(crate) fn to_show(_: &ReadArgs) -> Sources {
            Sources
        }

        pub(crate) fn with_explicit_line(_: &ReadArgs) -> Sources {
            Sources
        }

        pub(crate) fn dir(&mut self, path: &Path, _: Option<Point>) -> Result<PathBuf, Failure> {
            Ok(path.to_path_buf())
        }

        pub(crate) fn each_dir(
            &mut self,
            path: &Path,
            _: Option<Point>,
            mut visit: impl FnMut(&Path, Option<Offset>) -> Result<ControlFlow<()>, Failure>,
        ) -> Result<(), Failure> {
            visit(path, None).map(drop)
        }
    }

    pub(crate) fn is_backup(_: &Path) -> bool {
        false
    }
}
