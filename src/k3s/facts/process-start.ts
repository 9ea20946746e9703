import { raw } from '../../core/shell.ts';

/** When the current k3s process started. */
export interface ProcessStart {
  /** In seconds since 1970, by the clock of its host. */
  readonly at: number;
  /** The boot of the host, as the kubelet reports it in `nodeInfo.bootID`. */
  readonly bootId: string;
}

/**
 * Prints `StartedAt=` and `BootId=` for the process `$pid` and the file `$started`, which is written at each start. Overwrites
 * `"$@"`.
 *
 * If the clock was set back since (a Raspberry Pi after its first time sync), the file's mtime is too late; if it was set
 * forward, the time derived from the process age is too late. With lxcfs, /proc/uptime has a different origin, which also gives a
 * later time. So the earlier of the two is used.
 */
export const processStart = raw(`if [ "\${pid:-0}" -gt 0 ] 2> /dev/null && [ -r "/proc/$pid/stat" ]; then
  written=$(stat -c %Y "$started" 2> /dev/null)
  stat=; read -r stat 2> /dev/null < "/proc/$pid/stat"
  now=$(date +%s); read -r uptime rest < /proc/uptime
  # Field 22 of stat, in hundredths of a second; the name in field 2 may contain spaces.
  set -- \${stat##*) }; at=$((now - \${uptime%.*} + \${20:-0} / 100))
  if [ -n "$written" ] && [ "$written" -lt "$at" ]; then at=$written; fi
  boot=; read -r boot 2> /dev/null < /proc/sys/kernel/random/boot_id
  echo "StartedAt=$at"; echo "BootId=$boot"
fi`);

/** Parses the output of `processStart`; `undefined` if no process runs. */
export function processStartIn(values: ReadonlyMap<string, string>): ProcessStart | undefined {
  const at = Number(values.get('StartedAt') || Number.NaN);
  return Number.isNaN(at) ? undefined : { at, bootId: values.get('BootId') ?? '' };
}
