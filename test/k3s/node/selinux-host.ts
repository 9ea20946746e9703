import { raw } from '../../../src/core/shell.ts';
import { MovedRoot } from './moved-root.ts';

/**
 * The tools of SELinux, imitated as the virtual node shows them: a label belongs to an inode, setting one changes the ctime, and a file
 * without one has that of its directory. `container_file_t` is customizable. `/sys/modules` lists the types that the kernel knows.
 */
const tools = {
  '/bin/matchpathcon': `case $2 in
  /usr/bin/k3s | /usr/local/bin/k3s) grep -q k3s_data_t /sys/modules && type=container_runtime_exec_t || type=bin_t ;;
  /usr/libexec/keepalived*) type=keepalived_unconfined_script_exec_t ;;
  /usr/local/lib/*) type=lib_t ;;
  /etc/systemd/system/k3s*) type=container_unit_file_t ;;
  /var/lib/rancher/k3s/data/*/bin*) type=k3s_root_t ;;
  /var/lib/rancher/k3s/data*) type=k3s_data_t ;;
  /var/lib/rancher/k3s/storage*) type=container_file_t ;;
  /var/lib/rancher/k3s* | /var/lib/kubelet*) type=container_var_lib_t ;;
  *) type=default_t ;;
esac
echo "system_u:object_r:$type:s0"`,
  '/bin/getfilecon': `path=$1
until cat "/sys/labels/$(/bin/stat -c %i "$path")" 2> /dev/null; do
  path=\${path%/*}; [ -n "$path" ] || { echo system_u:object_r:default_t:s0; break; }
done`,
  '/bin/stat': 'if [ "$3" = %C ]; then getfilecon "$4"; else exec /bin/stat "$@"; fi',
  '/bin/chcon': 'echo "system_u:object_r:$2:s0" > "/sys/labels/$(/bin/stat -c %i "$3")"; chmod u+r "$3"',
  // Children first, so that they do not inherit the new label.
  '/bin/restorecon': `depth='-maxdepth 0'; dry=
while :; do case $1 in -R) depth=-depth ;; -n) dry=yes ;; -*) ;; *) break ;; esac; shift; done
for path; do [ -d "\${path%/*}" ] || exit 255; done
find "$@" $depth 2> /dev/null | while read -r path; do
  has=$(getfilecon "$path"); wants=$(matchpathcon -n "$path")
  [ "$has" != "$wants" ] || continue
  case $has in *:container_file_t:*) echo "$path not reset as customized by admin to $has"; continue ;; esac
  type=\${wants#*object_r:}
  if [ -n "$dry" ]; then echo "Would relabel $path from $has to $wants"; else chcon -t "\${type%:*}" "$path"; fi
done`,
  '/bin/tee': 'grep -qxF "$(cut -d: -f3)" /sys/modules',
  '/bin/systemctl': 'case $* in *MainPID*) echo MainPID=7 ;; esac',
  '/bin/chown': ':',
  '/bin/sync': ':',
  '/sys/labels/.keep': '',
  '/sys/fs/selinux/context': '',
  '/sys/fs/selinux/enforce': '1',
  '/sys/modules': 'etc_t\ncontainer_runtime_exec_t\nk3s_data_t\n',
  '/etc/selinux/config': 'SELINUXTYPE=targeted\n',
  '/etc/selinux/targeted/policy/policy.33': '',
  '/run/systemd/system/.keep': '',
};

/** A host that enforces SELinux, with k3s' policy loaded. Its k3s has the process id 7. */
export class SelinuxHost extends MovedRoot {
  constructor(files: Readonly<Record<string, string>> = {}) {
    super({ ...tools, ...files });
  }

  /** @throws if the script fails */
  says(script: string): string {
    const { stdout, stderr, code } = this.run(raw(script));
    if (code !== 0) throw new Error(`exit ${code}: ${stderr}`);
    return stdout.trim();
  }

  typeOf(path: string): string | undefined {
    return this.says(`getfilecon ${path}`).split(':')[2];
  }

  /** Returns once the clock of the file system has passed the start. */
  startK3s(domain: string): void {
    this.says(`mkdir -p /proc/7/attr /run/systemd/units; printf 'system_u:system_r:${domain}:s0\\0' > /proc/7/attr/current
started=/run/systemd/units/invocation:k3s.service; touch $started
until touch /run/now; [ /run/now -nt $started ]; do :; done`);
  }
}
