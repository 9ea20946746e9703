import { timeService } from '../../ansible/facts/time-service.ts';
import { clockReading } from '../facts/clock-reading.ts';
import { agreedTime, type ClockReading, clockError, differenceText } from '../rules/agreed-time.ts';
import type { CheckedHost } from './checked-host.ts';
import { defineCheck } from './define-check.ts';
import { autoFixed, error, warning } from './finding.ts';

const queries = { clock: clockReading, time: timeService };

/** The API server accepts a service account token up to a minute before it is valid (`DefaultLeeway` of go-jose). */
const tokenLeewayS = 60;

const clockCheck = defineCheck({
  name: 'clock',
  seen: 'The clock is more than 2 s (a warning) or a minute (an error) away from the time that most clocks agree on, after allowing for the round-trip time. In a tie, the clock of the machine that runs fleet decides.',
  why: 'Certificates are not yet valid or have expired, tokens are refused, and etcd leases end early.',
  fix: 'Set `time_sync: true`: `fleet up` then lets a time service set the clock, and waits until it is right. Or install one yourself (chrony or systemd-timesyncd), or set the clock once with `date -s`.',
  onRunningNode: 'warning',
  queries,
  judgeAll(hosts) {
    if (hosts.length < 2) return [];
    const readings = readingsOf(hosts);
    const agreedS = agreedTime([...readings.values()]);
    return hosts.flatMap((observed) => {
      const { host, time, preparation } = observed;
      const reading = readings.get(observed);
      const offsetS = reading && clockError(reading, agreedS);
      if (offsetS === undefined) return [];
      const evidence = `its clock is about ${differenceText(offsetS)}${offsetS > 0 ? ' of' : ''} the others`;
      const report = Math.abs(offsetS) > tokenLeewayS ? error : warning;
      if (time?.guest === true)
        return [
          report(
            host,
            evidence,
            'It shares the clock of its host machine: run a time service there. Certificates and etcd need synchronized clocks.',
          ),
        ];
      if (preparation.timeSync)
        return [
          autoFixed(host, evidence, 'it lets a time service set the clock, and waits for it (time_sync)'),
        ];
      const fix =
        'Set time_sync: true, and fleet up lets a time service set it. Or run one yourself (systemd-timesyncd, chrony): certificates and etcd need synchronized clocks.';
      return [report(host, evidence, fix)];
    });
  },
});

/**
 * Without a clock reading, falls back to the time in the host's facts, relative to the median. Its uncertainty is the duration of the
 * slowest query.
 */
function readingsOf(hosts: readonly CheckedHost<typeof queries>[]): ReadonlyMap<CheckedHost, ClockReading> {
  const sorted = hosts.map(({ facts }) => facts.clockS).toSorted((one, other) => one - other);
  const middle = sorted[Math.floor((sorted.length - 1) / 2)] ?? 0;
  const slowestS = Math.max(...hosts.map(({ askedMs }) => askedMs)) / 1000;
  return new Map(
    hosts.map((host) => {
      const aheadS = host.facts.clockS - middle;
      return [host, host.clock ?? { fromS: aheadS - slowestS, toS: aheadS + slowestS }];
    }),
  );
}

const timeSyncCheck = defineCheck({
  name: 'time-sync',
  seen: 'No time service runs. A warning; not for containers and WSL, whose clock the host sets.',
  why: 'The clocks agree today and drift apart later.',
  fix: 'Set `time_sync: true`, or start chrony or systemd-timesyncd.',
  onRunningNode: 'warning',
  queries: { time: timeService },
  judge({ host, time, preparation }) {
    if (time === undefined || time.guest || time.active.length > 0) return [];
    const evidence = 'no time service runs';
    if (preparation.timeSync) {
      const [installed] = time.installed;
      return [
        autoFixed(
          host,
          evidence,
          `it ${installed === undefined ? 'installs one' : `starts ${installed}`} (time_sync)`,
        ),
      ];
    }
    return [warning(host, evidence, 'Set time_sync: true, or start one (chrony, systemd-timesyncd).')];
  },
});

export const clockChecks = [clockCheck, timeSyncCheck];
