import { linesOf } from '../../ansible/facts/answer-lines.ts';
import { sysctlPath } from '../../ansible/facts/sysctl.ts';
import { sh } from '../../core/shell.ts';
import type { Fact } from '../../engine/fact.ts';
import { kubeletKernelParameters } from '../rules/kubelet-kernel.ts';
import { configFolder, type Role, unitName } from '../rules/paths.ts';

/** A kernel parameter whose value is not the one that the kubelet needs. */
export interface DifferingParameter {
  readonly name: string;
  readonly current: string;
  readonly desired: string;
  readonly isWritable: boolean;
  /** False if another file is mounted over it, as container runtimes do to mask the kernel's value. */
  readonly isOfKernel: boolean;
}

/** Source: /proc/sys. */
export const differingKernelParameters: Fact<readonly DifferingParameter[]> = {
  key: 'sysctl:kubelet',
  sh: sh`set -- ${kubeletKernelParameters.flatMap(({ name, value }) => [name, sysctlPath(name), value])}
# Some shells read a byte at a time, which the kernel does not allow here.
values=" $(grep -sH '' ${kubeletKernelParameters.map(({ name }) => sysctlPath(name))}) "
while [ $# -gt 0 ]; do
  case $values in *[[:space:]]"$2:$3"[[:space:]]*) shift 3; continue ;; esac
  if value=$(cat "$2" 2> /dev/null) && [ "$value" != "$3" ]; then
    if [ -w "$2" ]; then access=rw; else access=ro; fi
    echo "differs $1 $3 $access $(stat -f -c %T "$2") $value"
  fi
  shift 3
done`,
  parse: ({ stdout }) =>
    linesOf(stdout, 'differs').map((line) => {
      const [name = '', desired = '', access, fileSystem, current = ''] = line.split(' ');
      return { name, current, desired, isWritable: access === 'rw', isOfKernel: fileSystem === 'proc' };
    }),
};

/** The requirements for running the kubelet in a container. */
export interface KubeletInContainer {
  /** /dev/kmsg can be opened, or a hook of the k3s service provides it. */
  readonly hasKmsg: boolean;
  /** A file on the host names the feature gate KubeletInUserNamespace. */
  readonly hasUserNamespaceGate: boolean;
}

/**
 * Source: /dev/kmsg; the drop-ins of the unit with the scripts in their ExecStartPre; the configuration of k3s and of the kubelet.
 * @param kubeletConfigs files and directories with the kubelet's configuration
 */
export function kubeletInContainer(role: Role, kubeletConfigs: readonly string[]): Fact<KubeletInContainer> {
  const unit = unitName(role);
  return {
    key: `k3s:kubelet-in-container:${role} ${JSON.stringify(kubeletConfigs)}`,
    sh: sh`set -- /etc/conf.d/${unit}; names=/
for file in /etc/systemd/system/${unit}.service.d/*.conf /run/systemd/system/${unit}.service.d/*.conf /usr/lib/systemd/system/${unit}.service.d/*.conf; do
  # A drop-in hides those with the same name in later directories.
  case $names in */"\${file##*/}"/*) continue ;; esac
  [ -e "$file" ] || continue
  names=$names\${file##*/}/; set -- "$@" "$file"
  for program in $(sed -n 's|^ *ExecStartPre *= *[-+!@]*\\(/[^ ]*\\).*|\\1|p' "$file"); do
    [ "$(head -c 2 "$program" 2> /dev/null)" != '#!' ] || set -- "$@" "$program"
  done
done
mentions() { word=$1; shift; grep -rhsv '^ *#' "$@" | grep -q "$word"; }
# A symlink is not opened, because it may lead to a terminal.
if { [ -L /dev/kmsg ] && [ -e /dev/kmsg ]; } || ( : < /dev/kmsg ) 2> /dev/null || mentions /dev/kmsg "$@"; then echo kmsg; fi
if mentions 'KubeletInUserNamespace["=: ]*true' "$@" ${configFolder}/config.yaml.d ${kubeletConfigs}; then echo gate; fi`,
    parse: ({ stdout }) => ({
      hasKmsg: /^kmsg$/m.test(stdout),
      hasUserNamespaceGate: /^gate$/m.test(stdout),
    }),
  };
}
