import { type Static, Type } from '@sinclair/typebox';
import { defineStep, type Refuse, refuse, unchanged } from '../../engine/step.ts';
import { argumentsOf, choice, flag, list, path, text } from './arguments.ts';
import { editFile, textDiff } from './edited-file.ts';
import { attributeArguments, missingAttributes } from './file-attributes.ts';
import { pathInfo, withResult } from './file-result.ts';
import { fileTargetQueries, writeArguments } from './file-write.ts';
import { editedIni, type IniRequest } from './ini-edit.ts';

interface WrittenCondition {
  readonly option: string;
  readonly value?: string;
  readonly values?: readonly string[];
}

const args = argumentsOf(
  ['path'],
  {
    path: path('The file.', { aliases: ['dest'] }),
    section: text('The section. Default: the lines before the first section.'),
    section_has_values: Type.Unsafe<readonly WrittenCondition[]>({
      type: 'array',
      items: argumentsOf(['option'], {
        option: text('An option that the section has.'),
        value: text('Its value.'),
        values: list('Its possible values.'),
      }),
      description:
        'Chooses among sections of one name: a list of maps with `option`, and `value` or `values`. A new section gets these options.',
    }),
    option: text('The option. Without it, state: absent removes the section.'),
    value: text('Its value.'),
    values: list('Several values, each on a line, instead of value.'),
    state: choice(['present', 'absent'], 'Whether the option or section exists. Default present.'),
    exclusive: flag('If false, other values of the option stay. Default true.'),
    allow_no_value: flag('Without a value, writes the option without `=`.'),
    no_extra_spaces: flag('Writes `option=value` instead of `option = value`.'),
    ignore_spaces: flag('Keeps a line that differs only in the spaces around `=`.'),
    modify_inactive_option: flag('Replaces a line in which the option is commented out. Default true.'),
    create: flag('Creates a missing file and its directory. Default true.'),
    follow: flag('If path is a link, edits its target instead of replacing the link.'),
    backup: writeArguments.backup,
    ...attributeArguments,
  },
  missingAttributes,
);

type IniArgs = Static<typeof args>;

export const iniFileStep = defineStep({
  name: 'ini_file',
  summary: 'Sets or removes an option or a section in an INI file.',
  args,
  examples: [
    `- ini_file:
    path: /etc/systemd/journald.conf
    section: Journal
    option: SystemMaxUse
    value: 500M
    no_extra_spaces: true`,
  ],
  alters: ['file', 'content'],
  look: (args) => fileTargetQueries(args.path),
  plan(observed, args) {
    const request = requestOf(args);
    if ('verdict' in request) return request;
    const { path, create = true } = args;
    const { followed } = observed.file;
    const before = observed.content.text ?? '';
    const { text, msg } = editedIni(before, request);
    const replacesLink = args.follow !== true && text !== before;
    const site = replacesLink ? { ...observed, file: { self: followed, followed } } : observed;
    const plan =
      create && followed === undefined && text === ''
        ? unchanged(`${path} does not exist, and there is nothing to add`)
        : editFile(site, args, create, (now) => editedIni(now, request).text);
    return withResult(plan, { path, now: observed.file }, ({ file, backupFile }) => ({
      msg,
      path,
      diff: textDiff(path),
      ...pathInfo(file),
      ...(backupFile === undefined ? {} : { backup_file: backupFile }),
    }));
  },
});

function requestOf(args: IniArgs): IniRequest | Refuse {
  const { section = '', option = '', section_has_values: conditions = [] } = args;
  if ([args, ...conditions].some(({ value, values }) => value !== undefined && values !== undefined))
    return refuse('both value and values are given', 'Remove one of them.');
  const valuesOf = ({ value, values = [] }: Omit<WrittenCondition, 'option'>): readonly string[] =>
    value === undefined ? [...new Set(values)] : [value];
  const values = valuesOf(args);
  const isPresent = args.state !== 'absent';
  const allowsNoValue = args.allow_no_value === true;
  if (isPresent && values.length === 0 && !allowsNoValue)
    return refuse('value is missing', 'Add value or values, or set allow_no_value: true.');
  if (!isPresent && section === '' && option === '')
    return refuse('neither section nor option is given', 'Add the section or option to remove.');
  return {
    ...{ section, option, values, isPresent, allowsNoValue },
    conditions: conditions.map((one) => ({ option: one.option, values: valuesOf(one) })),
    exclusive: args.exclusive !== false,
    separator: args.no_extra_spaces === true ? '=' : ' = ',
    ignoresSpaces: args.ignore_spaces === true,
    modifiesComments: args.modify_inactive_option !== false,
  };
}
