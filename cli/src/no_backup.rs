//! Stands for `backup` in a build without that feature: each path is a directory. One that looks like a backup gets a note.

pub(crate) mod sources {
    use crate::exit::Failure;
    use crate::left_out::ADVICE;
    use crate::output::say;
    use crate::state::point::Point;
    use clap::Args;
    use kraftlog::Offset;
    use kraftlog_codecs::names::META_PROPERTIES;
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
            paths.iter().for_each(|path| note_if_backup(path));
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
            note_if_backup(path);
            Ok(path.to_path_buf())
        }

        pub(crate) fn each_dir(
            &mut self,
            path: &Path,
            _: Option<Point>,
            mut visit: impl FnMut(&Path, Option<Offset>) -> Result<ControlFlow<()>, Failure>,
        ) -> Result<(), Failure> {
            note_if_backup(path);
            visit(path, None).map(drop)
        }
    }

    pub(crate) fn is_backup(_: &Path) -> bool {
        false
    }

    /// The command will call a backup damaged or missing, so the user needs the real reason. This only guesses by the names.
    fn note_if_backup(path: &Path) {
        let is_archive =
            path.extension().is_some_and(|end| ["age", "gz", "tar", "tgz"].iter().any(|one| end == *one));
        let mut entries = path.read_dir().into_iter().flatten().flatten();
        let has_line = entries.any(|entry| entry.file_name().to_string_lossy().starts_with("line-"));
        // In a log directory, that can be the name of a partition.
        let is_store = path.starts_with("s3:") || has_line && !path.join(META_PROPERTIES).exists();

        if is_archive || is_store {
            say(format_args!(
                "note: this build reads no archives and stores, because it lacks the feature `backup`. {ADVICE}"
            ));
        }
    }
}
