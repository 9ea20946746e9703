import { type Static, Type } from '@sinclair/typebox';
import { sh } from '../../core/shell.ts';
import { dangerSubject } from '../../engine/danger.ts';
import { ask } from '../../engine/fact.ts';
import { defineStep, type Plan, refuse, unchanged } from '../../engine/step.ts';
import { type Alternative, type Follower, type LinkGroup, linkGroup } from '../facts/alternatives.ts';
import { type FileState, fileAt, touchesOfPath } from '../facts/file.ts';
import { argumentsOf, choice, path, text, whole } from './arguments.ts';
import { ChangeParts } from './change-parts.ts';
import { option, run } from './run-action.ts';

const args = argumentsOf(['name'], {
  name: text('The name of the link group, such as editor.'),
  path: path('The program that the link can point to.'),
  link: path('The link, such as /usr/bin/editor. Needed for a new group, and on RHEL for a new path.'),
  priority: whole('In automatic mode the highest priority wins. Default 50.'),
  family: text('On RHEL: the family of path, or the family to select.'),
  state: choice(
    ['selected', 'present', 'auto', 'absent'],
    'The link points to path (the default); path is only registered; the priorities decide; or path is removed.',
  ),
  subcommands: Type.Unsafe<readonly Required<Follower>[]>({
    type: 'array',
    items: {
      type: 'object',
      properties: { name: { type: 'string' }, path: { type: 'string' }, link: { type: 'string' } },
      required: ['name', 'path', 'link'],
      additionalProperties: false,
    },
    aliases: ['slaves'],
    description: 'Links that follow the main link, each with name, path and link.',
  }),
});

type Args = Static<typeof args>;

interface Observed {
  readonly group: LinkGroup | undefined;
  readonly program?: FileState;
}

export const alternativesStep = defineStep<typeof args, Observed>({
  name: 'alternatives',
  summary: 'Registers or selects a program with update-alternatives.',
  args,
  examples: ['- alternatives: name=iptables path=/usr/sbin/iptables-legacy'],
  alters: ['group'],
  look: ({ name, path }) => ({
    group: ask(linkGroup(name)),
    ...(path === undefined ? {} : { program: ask(fileAt(path)) }),
  }),
  plan({ group, program }, args): Plan<Observed> {
    if (group === undefined)
      return refuse('the host does not have update-alternatives', 'Create the link with file: state=link.');
    const { name, path, family, state = 'selected' } = args;
    const target = path ?? family;
    if (target === undefined) return refuse('path is missing', 'Add path, or on RHEL family.');
    const parts = new ChangeParts<Observed>();
    const messages: string[] = [];
    const add = (because: string, message: string, words: readonly string[]): void => {
      const what = `update-alternatives ${words.join(' ')}`;
      parts.add(
        because,
        run(what, sh`update-alternatives ${words}`, dangerSubject('alternatives-command', ...words)),
      );
      messages.push(message);
    };
    const known = group.alternatives.find((one) => one.path === path);
    const link = args.link ?? group.link;
    if (state === 'absent' && known !== undefined)
      add(`${target} is registered`, `Remove alternative '${target}' from '${name}'.`, [
        '--remove',
        name,
        target,
      ]);
    if (state !== 'absent' && path !== undefined && needsInstall(known, args)) {
      if (program?.followed === undefined)
        return refuse(`${path} does not exist`, 'Install the program first, or correct path.');
      if (link === undefined) return refuse(`the link of ${name} is not known`, 'Add link.');
      const because = known === undefined ? `${path} is not registered` : `${path} has other settings`;
      add(because, `Install alternative '${path}' for '${name}'.`, installWords(link, path, known, args));
    }
    if (state === 'selected' && !staysSelected(group, args))
      add(`${target} is not selected`, `Set alternative '${target}' for '${name}'.`, ['--set', name, target]);
    if (state === 'auto' && group.isManual)
      add('the mode is manual', `Set alternative to auto for '${name}'.`, ['--auto', name]);
    const links = [`/etc/alternatives/${name}`, ...(link === undefined ? [] : [link])];
    return parts.plan(unchanged(`${target} is ${state === 'auto' ? 'present' : state}`, { msg: '' }), {
      subject: name,
      touches: links.flatMap((one) => touchesOfPath(one)),
      result: (answers) => (answers.every((one) => one?.code === 0) ? { msg: messages.join(' ') } : {}),
    });
  },
});

function needsInstall(known: Alternative | undefined, { priority, subcommands }: Args): boolean {
  if (known === undefined || (priority ?? known.priority) !== known.priority) return true;
  if (subcommands === undefined) return false;
  const isKnown = (desired: Follower): boolean =>
    known.followers.some(
      ({ name, path, link = desired.link }) =>
        name === desired.name && path === desired.path && link === desired.link,
    );
  return subcommands.length !== known.followers.length || !subcommands.every(isKnown);
}

/** Without `subcommands` the present followers are given again, because `--install` would drop them. */
function installWords(
  link: string,
  path: string,
  known: Alternative | undefined,
  args: Args,
): readonly string[] {
  const followers = args.subcommands ?? known?.followers ?? [];
  return [
    ...['--install', link, args.name, path, String(args.priority ?? known?.priority ?? 50)],
    ...option('--family', args.family),
    ...followers.flatMap((one) => (one.link === undefined ? [] : ['--slave', one.link, one.name, one.path])),
  ];
}

/** In automatic mode a lower priority can move the link away. */
function staysSelected(
  { selected, isManual, alternatives }: LinkGroup,
  { path, family, priority }: Args,
): boolean {
  if (path === undefined) return alternatives.some((one) => one.path === selected && one.family === family);
  const isOutranked = alternatives.some((one) => one.path !== path && one.priority > (priority ?? Infinity));
  return selected === path && (isManual || !isOutranked);
}
