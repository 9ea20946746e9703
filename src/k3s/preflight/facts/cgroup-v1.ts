import { sh } from '../../../core/shell.ts';
import type { Fact } from '../../../engine/fact.ts';
import { configFolder } from '../../rules/paths.ts';

/**
 * Whether the kubelet of this host is configured to start on cgroup v1. Source: k3s' configuration, its units with their drop-ins, and
 * configuration files of the kubelet.
 */
export function allowsCgroupV1(dataFolder: string): Fact<boolean> {
  return {
    key: `k3s:allows-cgroup-v1:${dataFolder}`,
    sh: sh`[ ! -e /sys/fs/cgroup/cgroup.controllers ] || exit 0
set -- ${configFolder}/config.yaml ${configFolder}/config.yaml.d/* ${dataFolder}/agent/etc/kubelet.conf.d/*
for folder in /etc /run /usr/lib; do set -- "$@" "$folder"/systemd/system/k3s.service* "$folder"/systemd/system/k3s-agent.service* "$folder"/systemd/system/k3s-node.service*; done
set -- "$@" /etc/init.d/k3s /etc/init.d/k3s-agent
if grep -rhsv '^ *#' "$@" | grep -Eiq "fail-?cgroup-?v1[\\"' ]*[=:][\\"' ]*(false|f|0)([^a-z0-9]|$)"; then echo yes; fi; true`,
    parse: ({ stdout }) => stdout.trim() === 'yes',
  };
}
