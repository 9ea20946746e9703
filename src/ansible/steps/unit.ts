import { posix } from 'node:path';
import { sh } from '../../core/shell.ts';
import { dangerSubject } from '../../engine/danger.ts';
import { ask } from '../../engine/fact.ts';
import { defineStep, refuse, unchanged } from '../../engine/step.ts';
import { serviceInDetail } from '../facts/service.ts';
import { argumentsOf, choice, path, secretText, text } from './arguments.ts';
import { ChangeParts } from './change-parts.ts';
import { attributeArguments } from './file-attributes.ts';
import { fileTargetQueries, isPrivateMode, planFileWrite, writeOptionsOf } from './file-write.ts';
import { run } from './run-action.ts';
import { planService, reloadAction, serviceArguments } from './service-change.ts';

const args = argumentsOf(['name'], {
  name: text('The unit file or a drop-in: k3s.service, fstrim.timer, k3s.service.d/10-limits.conf.'),
  content: secretText('The text of the unit file.'),
  directory: path('The directory for unit files. Default /etc/systemd/system.'),
  ...attributeArguments,
  state: choice(
    ['present', 'absent', 'started', 'stopped'],
    'The unit file exists (the default), or is removed. `started` and `stopped` also set the state of the unit.',
  ),
  enabled: serviceArguments.enabled,
});

/** A systemd unit file. A running service is not restarted after a change: notify a handler that does. */
export const unitStep = defineStep({
  name: 'unit',
  aliases: ['systemd_unit'],
  summary: 'Writes or removes a systemd unit file, and reloads systemd.',
  args,
  examples: [
    `- unit:
    name: cleanup.timer
    content: |
      [Timer]
      OnCalendar=daily
      [Install]
      WantedBy=timers.target
    state: started
    enabled: true`,
  ],
  look: (args) => ({
    ...fileTargetQueries(fileOf(args), isPrivateMode(args.mode)),
    service: ask(serviceInDetail(unitOf(args.name))),
  }),
  plan(observed, args) {
    if (observed.service.manager !== 'systemd')
      return refuse('the host does not run systemd', 'Unit files need systemd.');
    const file = fileOf(args);
    const unit = unitOf(args.name);
    const touches = ['service:*', `file:${posix.dirname(file)}`];
    const reload = reloadAction('daemon-reload');
    const parts = new ChangeParts<typeof observed>();
    if (args.state === 'absent') {
      if (observed.file.self === undefined) return unchanged(`${file} does not exist`);
      const stop = sh`systemctl disable --now -- ${unit} 2>/dev/null || systemctl stop -- ${unit}`;
      if (unit === args.name && observed.service.exists)
        parts.actions.push({
          ...run(`stop and disable ${unit}`, stop, dangerSubject('unit-removal', unit)),
          danger: 'interrupts',
        });
      parts.add(`${file} exists`, { kind: 'remove', path: file }, reload);
      return parts.plan(unchanged(''), { touches });
    }
    if (args.content === undefined) return refuse('content is missing', 'Add the text of the unit file.');
    const writePlan = planFileWrite(observed, {
      ...writeOptionsOf(args),
      path: file,
      content: args.content,
      makeParents: true,
    });
    parts.join(writePlan);
    if (writePlan.verdict === 'change') parts.actions.push(reload);
    else if (observed.service.needsDaemonReload)
      parts.add('the unit file changed since the last daemon-reload', reload);
    const state = args.state === 'started' || args.state === 'stopped' ? args.state : undefined;
    if (state !== undefined || args.enabled !== undefined) {
      const known = { ...observed.service, exists: true, needsDaemonReload: false };
      // A unit without an [Install] section can be neither enabled nor disabled.
      const isFixed = ['static', 'generated', 'transient', 'alias', 'indirect'].includes(known.enablement);
      parts.join(
        planService({ service: known }, { name: unit, state, enabled: isFixed ? undefined : args.enabled }),
      );
    }
    return parts.plan(unchanged(`${file} is up to date, and systemd has read it`), {
      after: writePlan.verdict === 'change' ? writePlan.after : undefined,
      touches,
    });
  },
});

function fileOf(args: { name: string; directory?: string }): string {
  return posix.join(args.directory ?? '/etc/systemd/system', args.name);
}

/** The unit to which a drop-in file belongs. */
function unitOf(name: string): string {
  return name.replace(/\.d\/[^/]+$/, '');
}
