import { posix } from 'node:path';
import type { Static } from '@sinclair/typebox';
import { lines, sh } from '../../core/shell.ts';
import type { Action } from '../../engine/action.ts';
import { dangerSubject } from '../../engine/danger.ts';
import { ask } from '../../engine/fact.ts';
import { defineStep, type Plan, refuse, unchanged } from '../../engine/step.ts';
import { type FileState, fileAt } from '../facts/file.ts';
import { withSbin } from '../facts/sbin.ts';
import { touchesOfUnit } from '../facts/service.ts';
import {
  isSwapLine,
  maskedUnitsFile,
  type SwapState,
  stoppedSwapsFile,
  swapOffDropIn,
  swapState,
} from '../facts/swap.ts';
import { argumentsOf, choice, flag, path, whole } from './arguments.ts';
import { ChangeParts } from './change-parts.ts';
import { unreadable } from './edited-file.ts';
import { type FileTarget, fileTargetQueries, planFileWrite } from './file-write.ts';
import { run, runToEnd } from './run-action.ts';

const args = argumentsOf([], {
  state: choice(
    ['off', 'on', 'keep', 'limited', 'restored'],
    '`off` (the default): no swap now and after a reboot. `on`: the given file is used. `keep` and `limited`: nothing changes. `restored`: reverts `off` and enables the swap again immediately.',
  ),
  path: path('With state: on, the swap file. Default /swapfile.'),
  size_mb: whole('With state: on, the size of a new file in MiB. Default 1024.', { minimum: 1 }),
  persistent: flag('Whether the change survives a reboot. Default true.'),
});

type SwapArgs = Static<typeof args>;

interface Observed extends FileTarget {
  readonly swap: SwapState;
  readonly swapFile: FileState;
}

const FSTAB = '/etc/fstab';

export const swapStep = defineStep<typeof args, Observed>({
  name: 'swap',
  summary: 'Disables swap persistently, or enables a swap file.',
  does: ({ state }) =>
    state === 'restored' ? 'restore swap' : state === 'on' ? 'enable swap' : 'disable swap',
  args,
  freeForm: 'state',
  examples: [`- swap: state=off`, `- swap:\n    state: 'on'\n    path: /swapfile\n    size_mb: 2048`],
  look: (args) => ({
    swap: ask(swapState),
    ...fileTargetQueries(FSTAB),
    swapFile: ask(fileAt(args.path ?? '/swapfile')),
  }),
  plan(observed, args): Plan<Observed> {
    switch (args.state) {
      case 'on':
        return planOn(observed, args);
      case 'keep':
      case 'limited':
        return unchanged(`swap stays as it is: ${args.state}`);
      case 'restored':
        return planRestored(observed);
      default:
        return planOff(observed, args.persistent !== false);
    }
  },
});

function planOff(observed: Observed, isPersistent: boolean): Plan<Observed> {
  const { swap } = observed;
  const { inUse, units } = swap;
  const parts = new ChangeParts<Observed>();
  const masked = [...new Set([...swap.masked, ...units])];
  if (inUse.length > 0) {
    const script = lines(
      sh`set -e`,
      withSbin,
      sh`cat /proc/swaps >>${stoppedSwapsFile}`,
      ...inUse.map((one) => sh`swapoff -- ${one.path}`),
    );
    parts.add(
      `${inUse.map((one) => one.path).join(', ')} ${inUse.length === 1 ? 'is' : 'are'} in use`,
      runToEnd('swapoff -a', script, dangerSubject('swapoff')),
    );
  }
  if (isPersistent && swap.inFstab.length > 0) {
    writeFstab(observed, parts, commentedOut(observed.content.text ?? ''), 'enables swap at boot');
  }
  if (isPersistent && units.length > 0) {
    const script = lines(
      sh`set -e`,
      sh`mkdir -p ${posix.dirname(maskedUnitsFile)}`,
      sh`printf '%s\\n' ${masked} >${maskedUnitsFile}`,
      sh`for unit in ${units}; do
  file=/etc/systemd/system/$unit
  if [ -e "$file" ]; then
    mkdir -p "$file.d"
    printf '[Unit]\\nConditionPathExists=!%s\\n' ${maskedUnitsFile} >"$file.d/"${swapOffDropIn}
    systemctl daemon-reload
  else systemctl mask -q -- "$unit"; fi
done`,
    );
    parts.add(
      `systemd starts ${units.join(', ')}`,
      run(`mask ${units.join(' ')}`, script, dangerSubject('swap-mask', ...units)),
    );
  }
  const stopped = [...swap.stopped, ...inUse];
  const after = { ...swap, inUse: [], stopped, ...(isPersistent ? { inFstab: [], units: [], masked } : {}) };
  return parts.plan(unchanged('no swap is in use and none is configured'), {
    does: inUse.length === 0 ? ['disable swap at boot'] : undefined,
    after: { swap: after },
    touches: [
      ...['file:/etc/fstab', 'content:/etc/fstab', 'mount:*'],
      ...swap.units.flatMap((unit) => touchesOfUnit(unit)),
    ],
  });
}

function writeFstab(
  observed: Observed,
  parts: ChangeParts<Observed>,
  content: string,
  because: string,
): void {
  parts.join(
    unreadable(observed, FSTAB) ?? planFileWrite(observed, { path: FSTAB, content, follow: true }),
    `${FSTAB} ${because}`,
  );
}

/** Reverts `off`: the marked fstab lines, and the units and swap areas in fleet's state files. */
function planRestored(observed: Observed): Plan<Observed> {
  const parts = new ChangeParts<Observed>();
  const { text } = observed.content;
  const restored = text
    ?.split('\n')
    .map((line) => (line.startsWith(MARKER) ? line.slice(MARKER.length) : line))
    .join('\n');
  if (restored !== undefined && restored !== text) {
    writeFstab(observed, parts, restored, 'has swap lines that fleet disabled');
  }
  const { masked, stopped } = observed.swap;
  if (masked.length > 0) parts.add(`fleet masked ${masked.join(', ')}`, unmask(masked));
  const paths = [...new Set(stopped.map(({ path }) => path))];
  if (paths.length > 0) parts.add(`fleet disabled ${paths.join(', ')}`);
  if (parts.because.length > 0) {
    const directory = posix.dirname(maskedUnitsFile);
    parts.actions.push(
      enableSwap(observed.swap),
      // Last, so that the next run completes an interrupted one.
      ...[
        ...(masked.length > 0 ? [maskedUnitsFile] : []),
        ...(stopped.length > 0 ? [stoppedSwapsFile] : []),
      ].map((path): Action => ({ kind: 'remove', path, danger: 'none' })),
      run(`remove ${directory} if it is empty`, sh`rmdir ${directory} 2>/dev/null; true`),
    );
  }
  return parts.plan(unchanged('fleet has not disabled any swap'), {
    touches: ['swap:*', 'file:*', 'content:/etc/fstab', 'service:*', 'mount:*'],
  });
}

function unmask(units: readonly string[]): Action {
  const script = sh`set -e
for unit in ${units}; do
  rm -f "/etc/systemd/system/$unit.d/"${swapOffDropIn}
  rmdir "/etc/systemd/system/$unit.d" 2>/dev/null || true
done
systemctl unmask -q -- ${units}
systemctl daemon-reload`;
  return run(`unmask ${units.join(' ')}`, script, dangerSubject('swap-unmask', ...units));
}

/** Failures are ignored: a swap file may have been deleted, or a swap area may already be in use. */
function enableSwap({ masked, stopped }: SwapState): Action {
  const script = lines(
    // A service still counts as active after `swapoff`.
    ...masked.map((unit) => {
      const verb = unit.endsWith('.service') ? 'restart' : 'start';
      return sh`systemctl is-enabled -q -- ${unit} && systemctl ${verb} -- ${unit}`;
    }),
    withSbin,
    sh`swapon -a`,
    ...stopped.map(
      ({ path, priority }) => sh`swapon ${priority < 0 ? [] : ['-p', String(priority)]} ${path}`,
    ),
    sh`true`,
  );
  return run('swapon -a', script, dangerSubject('swapon'));
}

const MARKER = '# swap is off (fleet): ';

/** Comments out the swap lines, with a marker that `restored` searches for. */
export function commentedOut(fstab: string): string {
  return fstab
    .split('\n')
    .map((line) => (isSwapLine(line) ? `${MARKER}${line}` : line))
    .join('\n');
}

function planOn(observed: Observed, args: SwapArgs): Plan<Observed> {
  const { path: target = '/swapfile', size_mb = 1024 } = args;
  const { swap, swapFile } = observed;
  const type = swapFile.followed?.type ?? 'file';
  if (type !== 'file' && type !== 'block')
    return refuse(`${target} is a ${type}`, 'Set path to a file or a block device.');
  const parts = new ChangeParts<Observed>();
  const isInUse = swap.inUse.some((one) => one.path === target);
  if (!isInUse) {
    const isNew = swapFile.self === undefined;
    const script = lines(
      sh`set -e`,
      withSbin,
      sh`p=${target}`,
      // With dd, because a file from fallocate has holes on some filesystems, which swapon refuses.
      ...(isNew
        ? [
            sh`umask 077`,
            sh`dd if=/dev/zero of="$p" bs=1048576 count=${size_mb} 2>/dev/null`,
            sh`mkswap "$p" >/dev/null`,
          ]
        : []),
      sh`swapon "$p"`,
    );
    parts.add(
      `${target} is not in use`,
      runToEnd(
        `${isNew ? 'create' : 'enable'} the swap file ${target}`,
        script,
        dangerSubject(isNew ? 'new-swap-file' : 'swap-file', target),
      ),
    );
  }
  if (args.persistent !== false && !swap.inFstab.some((one) => one.trim().split(/\s+/)[0] === target)) {
    const text = observed.content.text ?? '';
    const next = `${text}${text === '' || text.endsWith('\n') ? '' : '\n'}${target} none swap sw 0 0\n`;
    writeFstab(observed, parts, next, `has no entry for ${target}`);
  }
  return parts.plan(unchanged(`${target} is in use`), {
    does: isInUse ? ['enable swap at boot'] : undefined,
    touches: ['file:/etc/fstab', 'content:/etc/fstab', 'mount:*'],
  });
}
