import { sh } from '../../core/shell.ts';
import { dangerSubject } from '../../engine/danger.ts';
import { ask } from '../../engine/fact.ts';
import { change, defineStep, unchanged } from '../../engine/step.ts';
import { accountTouches, group } from '../facts/account.ts';
import { anything, argumentsOf, choice, flag, ignored, text, whole } from './arguments.ts';
import { run } from './run-action.ts';

const args = argumentsOf(['name'], {
  name: text('The group.'),
  gid: whole('The group ID.', { minimum: 0 }),
  state: choice(['present', 'absent'], 'Whether the group exists. Default present.'),
  system: flag('A new group gets a GID from the system range.'),
  non_unique: flag('Allows a GID that another group already has.'),
  local: ignored(anything('Ignored: only local groups are managed.')),
  force: flag('With state: absent, removes the group even if it is the primary group of a user.'),
});

export const groupStep = defineStep({
  name: 'group',
  summary: 'Creates or removes a group.',
  args,
  examples: [`- group: name=k3s system=true`],
  look: (args) => ({ group: ask(group(args.name)) }),
  plan(observed, { name, gid, state, system = false, non_unique, force }) {
    const result = { name, state: 'present', system };
    const absent = { name, state: 'absent' };
    const now = observed.group;
    const shared = non_unique === true ? ['-o'] : [];
    if (state === 'absent') {
      if (now === undefined) return unchanged(`group ${name} does not exist`, absent);
      const remove = sh`if command -v groupdel >/dev/null 2>&1; then groupdel ${force === true ? ['-f'] : []} ${name}; else delgroup ${name}; fi`;
      return change(
        `group ${name} exists`,
        [run(`remove group ${name}`, remove, dangerSubject('group-removal', name))],
        {
          after: { group: undefined },
          touches: accountTouches,
          result: () => absent,
        },
      );
    }
    if (now === undefined) {
      const number = gid === undefined ? [] : ['-g', String(gid)];
      const add = sh`if command -v groupadd >/dev/null 2>&1; then groupadd ${[...(system ? ['-r'] : []), ...number, ...shared]} ${name}; else addgroup ${[...(system ? ['-S'] : []), ...number]} ${name}; fi`;
      return change(
        `group ${name} does not exist`,
        [run(`add group ${name}`, sh`${add} || exit\n${group(name).sh}`, dangerSubject('new-group', name))],
        {
          touches: accountTouches,
          result: ([answer]) => ({
            ...result,
            gid: answer?.code === 0 ? group(name).parse(answer)?.gid : gid,
          }),
        },
      );
    }
    if (gid !== undefined && gid !== now.gid) {
      return change(
        `group ${name} has GID ${now.gid}, not ${gid}`,
        [
          run(
            `change the number of group ${name} to ${gid}`,
            sh`groupmod -g ${gid} ${shared} ${name}`,
            dangerSubject('group-id', name, String(gid)),
          ),
        ],
        {
          after: { group: { name, gid } },
          touches: accountTouches,
          result: () => ({ ...result, gid }),
        },
      );
    }
    return unchanged(`group ${name} exists`, { ...result, gid: now.gid });
  },
});
