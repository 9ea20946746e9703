import { sh } from '../../../core/shell.ts';
import type { Fact } from '../../../engine/fact.ts';

/** The upstream DNS servers of systemd-resolved, which k3s gives to pods if it cannot use those in /etc/resolv.conf. */
export const resolvedUpstreams: Fact<readonly string[]> = {
  key: 'host:resolved-upstreams',
  sh: sh`file=/run/systemd/resolve/resolv.conf; [ ! -e $file ] || cat $file 2> /dev/null; true`,
  parse: ({ stdout }) => [...stdout.matchAll(/^nameserver\s+(\S+)/gm)].map(([, address = '']) => address),
};
