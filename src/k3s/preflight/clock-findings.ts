import { agreedTime, type ClockReading, clockError, differenceText } from '../rules/agreed-time.ts';
import { autoFixed, error, type Found, type PreflightHost, warning } from './finding.ts';

/** Reports clock skew, and hosts without a time service. */
export function clockFindings(hosts: readonly PreflightHost[]): readonly Found[] {
  return [...skewFindings(hosts), ...hosts.flatMap(withoutTimeService)];
}

function skewFindings(hosts: readonly PreflightHost[]): readonly Found[] {
  if (hosts.length < 2) return [];
  const readings = readingsOf(hosts);
  const agreedS = agreedTime([...readings.values()]);
  return hosts.flatMap((observed) => {
    const { host, time, preparation } = observed;
    const reading = readings.get(observed);
    const offsetS = reading && clockError(reading, agreedS);
    if (offsetS === undefined) return [];
    const evidence = `its clock is about ${differenceText(offsetS)}${offsetS > 0 ? ' of' : ''} the others`;
    if (time?.guest === true)
      return [
        error(
          'clock',
          host,
          evidence,
          'It shares the clock of its host machine: run a time service there. Certificates and etcd need synchronized clocks.',
        ),
      ];
    if (preparation?.timeSync === true)
      return [
        autoFixed(
          'clock',
          host,
          evidence,
          'it lets a time service set the clock, and waits for it (time_sync)',
        ),
      ];
    return [
      error(
        'clock',
        host,
        evidence,
        'Set time_sync: true, and fleet up lets a time service set it. Or run one yourself (systemd-timesyncd, chrony): certificates and etcd need synchronized clocks.',
      ),
    ];
  });
}

/**
 * Without a clock reading, falls back to the time in the host's facts, relative to the median. Its uncertainty is the duration of the
 * slowest query.
 */
function readingsOf(hosts: readonly PreflightHost[]): ReadonlyMap<PreflightHost, ClockReading> {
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

function withoutTimeService({ host, time, preparation }: PreflightHost): readonly Found[] {
  if (time === undefined || time.guest || time.active.length > 0) return [];
  const evidence = 'no time service runs';
  if (preparation?.timeSync === true) {
    const [installed] = time.installed;
    return [
      autoFixed(
        'time-sync',
        host,
        evidence,
        `it ${installed === undefined ? 'installs one' : `starts ${installed}`} (time_sync)`,
      ),
    ];
  }
  return [
    warning('time-sync', host, evidence, 'Set time_sync: true, or start one (chrony, systemd-timesyncd).'),
  ];
}
