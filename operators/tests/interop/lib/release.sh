# Sourced by ../release: installs each file of a release as docs/install.md says, and uses it. Nothing is installed on this machine.
# shellcheck shell=bash disable=SC2034,SC2154 # the variables are those of the other files in this folder

dist=$(realpath -m "${DIST:-${CARGO_TARGET_DIR:-$root/target}/dist}")
release=$(sed -n 's/^version = "\(.*\)"/\1/p' "$root/Cargo.toml")

has_tools() { # PROGRAM:PACKAGE...: installs what is missing, if this user may do it
    local tool
    for tool in "$@"; do
        # shellcheck source=/dev/null
        missing=$(. "$root/.ci/lib.sh" && need_program "${tool%:*}" "${tool#*:}") || { missing="no ${tool%:*}"; return 1; }
    done
}

is_root() {
    [ "$EUID" -eq 0 ] || { missing="needs root"; return 1; }
}

prints() { # PATTERN COMMAND...: the command succeeds, and a line of its output has the pattern
    where=$work/$case_name.out
    "${@:2}" >"$where" 2>&1 </dev/null || { why="status $? of '${*:2}': $(tail -1 "$where")"; return 1; }
    grep -qE -- "$1" "$where" || { why="'${*:2}' does not print '$1'"; return 1; }
}

need_controller() { # one for all cases; a failed case has ended it
    [ -z "${node_pid[controller]:-}" ] || return 0
    configure_standalone "for-$case_name" controller "" && format_nodes 1 --standalone || return 1
    start_node controller "$cluster/1.properties"
    wait_active controller
}

use_program() { # COPY COMMAND...: the words that start the program
    need_controller && prints "^kraftlog $release\$" "${@:2}" --version && prints '^All checks passed' "${@:2}" demo &&
        prints '' "${@:2}" observe --once --bootstrap-controller "${endpoints[1]}" --dir "$1" &&
        prints 'sound' "${@:2}" verify --deep "$1" && prints "$cluster_id" "${@:2}" info "$1" || return 1
    said="demo, observe --once, and verify"
}

unpack() { # ARCHITECTURE: sets unpacked
    local file
    unpacked=$work/kraftlog-$release-$1-linux
    prints "$1-linux.tar.gz: OK" env -C "$dist" sha256sum --check SHA256SUMS || return 1
    tar -xzf "$dist/${unpacked##*/}.tar.gz" -C "$work"
    for file in LICENSE docs/restore.md deploy/alerts.yml man/kraftlog-restore.1 completions/{kraftlog.bash,_kraftlog,kraftlog.fish} \
        licenses/{crates.txt,openssl.txt,glibc.txt,rust-standard-library.html}; do
        [ -s "$unpacked/$file" ] || { why="the archive lacks $file"; return 1; }
    done
    prints '^- tokio-uring ' cat "$unpacked/licenses/crates.txt"
}

use_archive() {
    unpack x86_64 && use_program "$work/copy-archive" "$unpacked/kraftlog"
}

with_qemu() { # COMMAND...: `demo` starts itself again, so the kernel must know qemu. Only this namespace does (Linux 6.7)
    local magic='\x7fELF\x02\x01\x01\x00\x00\x00\x00\x00\x00\x00\x00\x00\x02\x00\xb7\x00'
    local mask='\xff\xff\xff\xff\xff\xff\xff\x00\xff\xff\xff\xff\xff\xff\xff\xff\xfe\xff\xff\xff'
    # shellcheck disable=SC2016 # the inner shell expands them
    unshare -rm sh -ec 'cd /proc/sys/fs; mount -t binfmt_misc none binfmt_misc; printf %s "$0" >binfmt_misc/register; cd /; exec "$@"' \
        ":aarch64:M::$magic:$mask:$(command -v qemu-aarch64):" "$@"
}

use_aarch64_archive() {
    has_tools qemu-aarch64:qemu-user readelf:binutils || return 1
    with_qemu true 2>/dev/null || { missing="a user namespace cannot have its own binfmt_misc"; return 1; }
    unpack aarch64 && prints 'Machine: +AArch64' readelf --file-header "$unpacked/kraftlog" &&
        use_program "$work/copy-aarch64" with_qemu "$unpacked/kraftlog" || return 1
    said+=" under qemu"
}

in_overlay() { # COMMAND...: its changes of /etc, /usr, and /var stay in the folder of this run, and it sees no running systemd
    (become_in_overlay "$@")
}

become_in_overlay() { # COMMAND...: replaces the shell
    mkdir -p "$work"/overlay/{etc,usr,var}{,.work}
    # shellcheck disable=SC2016 # the inner shell expands them
    exec unshare -m sh -ec 'for d in etc usr var; do mount -t overlay -o "lowerdir=/$d,upperdir=$0/$d,workdir=$0/$d.work" none /$d; done
        mount -t tmpfs none /run; cd /; exec "$@"' "$work/overlay" "$@"
}

use_package() {
    local as_user=(setpriv --reuid kraftlog --regid kraftlog --clear-groups --no-new-privs env TMPDIR=/var/tmp)
    local package=$dist/kraftlog_$release-1_amd64.deb unit=kraftlog-observer.service command
    is_root && has_tools systemd-analyze:systemd curl:curl adduser:adduser || return 1
    in_overlay true 2>/dev/null || { missing="no overlay can be mounted here"; return 1; }
    prints 'Setting up kraftlog' in_overlay dpkg --install "$package" &&
        prints '/man1/kraftlog-restore.1.gz' in_overlay dpkg --listfiles kraftlog &&
        prints '^disabled' in_overlay sh -c "systemctl is-enabled $unit || true" &&
        prints '^ok' in_overlay sh -c "systemd-analyze verify --man=no $unit && echo ok" || return 1
    # No systemd runs here. This is the effect of StateDirectory.
    in_overlay install -d -m 700 -o kraftlog -g kraftlog /var/lib/kraftlog
    use_program /var/lib/kraftlog/once in_overlay "${as_user[@]}" /usr/bin/kraftlog || return 1

    # The command of the unit, with its settings, on a free port.
    free_port && in_overlay sed -i "s/^BOOTSTRAP_CONTROLLER=/&${endpoints[1]}/" /etc/kraftlog/observer.env || return 1
    command=$(in_overlay sed -n "s/:9404/:$port/; s/^ExecStart=//p" "/usr/lib/systemd/system/$unit")
    start_program service become_in_overlay sh -ac ". /etc/kraftlog/observer.env; exec ${as_user[*]} $command"
    wait_log service '^following' &&
        prints '' curl --noproxy '*' -sS --fail --retry 30 --retry-delay 1 --write-out '\n' "http://127.0.0.1:$port/ready" &&
        stop_node service || return 1

    prints 'Setting up kraftlog' in_overlay dpkg --install "$package" &&
        prints "=${endpoints[1]}" in_overlay cat /etc/kraftlog/observer.env &&
        prints 'Purging' in_overlay dpkg --purge kraftlog &&
        prints 'meta.properties' in_overlay ls /var/lib/kraftlog/copy || return 1
    said+=" as its user; the command of the unit becomes ready; an upgrade keeps the settings, and a purge the copy"
}

use_container() {
    local buildah=(buildah --root "$work/storage" --runroot "$work/run" --storage-driver vfs) container
    is_root && has_tools buildah:buildah || return 1
    where=$work/container.out
    container=$("${buildah[@]}" from --quiet "docker-archive:$dist/kraftlog-$release-x86_64-linux.image.tar" 2>"$where") ||
        { why="the image does not load: $(tail -1 "$where")"; return 1; }
    local run=("${buildah[@]}" run --isolation chroot "$container" --)
    prints '^65532:65532 \[/kraftlog\]' "${buildah[@]}" inspect --format '{{.Docker.Config.User}} {{.Docker.Config.Entrypoint}}' "$container" &&
        use_program copy "${run[@]}" /kraftlog && prints 'backed up' "${run[@]}" /kraftlog backup copy --to backups &&
        prints 'sound' "${run[@]}" /kraftlog verify backups &&
        prints '^65532$' stat -c %u "$("${buildah[@]}" mount "$container")/data/copy" || return 1
    "${buildah[@]}" rm "$container" >/dev/null
    said+=", and a backup, as user 65532"
}

check_alerts() {
    # Debian's package would also start a server.
    local promtool
    promtool=$(command -v promtool) || {
        promtool=$work/prometheus/usr/bin/promtool
        (cd "$work" && apt-get download prometheus && dpkg-deb -x prometheus_*.deb prometheus) >/dev/null 2>&1
    }
    [ -x "$promtool" ] || { missing="no promtool"; return 1; }
    prints SUCCESS "$promtool" test rules "$own_folder/alerts-test.yml" || return 1
    # As the comment in the rules says.
    sed 's/ < 1$/ < 2/' "$root/operators/deploy/alerts.yml" >"$work/alerts.yml"
    cp "$own_folder/alerts-two-observers-test.yml" "$work/"
    prints SUCCESS "$promtool" test rules "$work/alerts-two-observers-test.yml" || return 1
    said="each condition of the rules fires in promtool"
}
