import { count } from '../core/wording.ts';
import { lacksK3s, type NodeStatus } from '../k3s/status/node-status.ts';
import { type Cell, type Table, withoutEmptyColumns } from './table.ts';

/** Every k3s version renews certificates at a restart within this many days of expiry; newer versions do so within 120 days. */
const RENEWABLE_DAYS = 90;

/** The table that `fleet status` prints. It has SIDE only if there are several, INSTALLED only if a binary is not the one that runs, and ETCD only with etcd. */
export function statusTable(statuses: readonly NodeStatus[]): Table {
  const rows = statuses.map((one): (string | Cell)[] => [
    one.host,
    one.role,
    readiness(one),
    one.side === undefined ? '-' : { text: one.side, paint: one.side === 'current' ? 'green' : 'red' },
    one.running ?? '-',
    one.installed === one.running || one.installed === undefined
      ? '-'
      : { text: one.installed, paint: 'yellow' },
    { text: one.service, paint: one.service === 'active' ? 'green' : 'red' },
    one.voter === undefined ? '-' : one.voter ? 'voter' : { text: 'learner', paint: 'yellow' },
    certificate(one.certificateDays),
    driftCell(one.drift),
  ]);
  const head = [
    'HOST',
    'ROLE',
    'READY',
    'SIDE',
    'RUNNING',
    'INSTALLED',
    'SERVICE',
    'ETCD',
    'CERTIFICATES',
    'DRIFT',
  ];
  return withoutEmptyColumns({ head, rows }, ['SIDE', 'INSTALLED', 'ETCD']);
}

function readiness(one: NodeStatus): Cell {
  if (one.error !== undefined) return { text: 'unreachable', paint: 'red' };
  if (lacksK3s(one)) return { text: 'no k3s', paint: 'yellow' };
  if (one.ready === undefined) return { text: 'unknown', paint: 'yellow' };
  if (!one.ready) return { text: 'not ready', paint: 'red' };
  return one.cordoned ? { text: 'ready, cordoned', paint: 'yellow' } : { text: 'ready', paint: 'green' };
}

function certificate(days: number | undefined): string | Cell {
  if (days === undefined) return '-';
  if (days < 0) return { text: `expired ${count(-days, 'day')} ago`, paint: 'red' };
  return days < RENEWABLE_DAYS
    ? { text: `${count(days, 'day')}, restart renews`, paint: 'yellow' }
    : count(days, 'day');
}

export function driftCell(steps: number | undefined): Cell {
  if (steps === undefined) return { text: '?' };
  return steps === 0 ? { text: 'none', paint: 'green' } : { text: `${steps} to change`, paint: 'yellow' };
}
