import { Secret } from '../../core/secrets/secret.ts';
import { sh } from '../../core/shell.ts';
import { ask, type Fact } from '../../engine/fact.ts';
import { change, defineStep, type Plan, refuse, unchanged } from '../../engine/step.ts';
import { inEnglish } from '../facts/english.ts';
import { sha256Of } from '../facts/file.ts';
import { anything, argumentsOf, choice, flag, text } from './arguments.ts';
import { revealedText } from './download.ts';
import { run } from './run-action.ts';

const args = argumentsOf(['name'], {
  name: text('The package.', { aliases: ['pkg'] }),
  question: text('The setting, such as postfix/mailname. Without it the step only reads all settings.', {
    aliases: ['selection', 'setting'],
  }),
  vtype: choice(
    ['boolean', 'error', 'multiselect', 'note', 'password', 'seen', 'select', 'string', 'text', 'title'],
    'The type of the setting.',
  ),
  value: anything('Its value; for multiselect also a list.', { aliases: ['answer'] }),
  unseen: flag('Does not mark the question as seen, so that the package may still ask it.'),
});

interface Observed {
  /** `undefined` if the host has no debconf. */
  readonly settings: Readonly<Record<string, string>> | undefined;
  readonly passwordDigest?: string;
}

/** Source: `debconf-show`, which omits passwords. */
function settingsOf(name: string): Fact<Observed['settings']> {
  return {
    key: `package:debconf ${name}`,
    sh: sh`${inEnglish}\nif command -v debconf-show >/dev/null; then echo =; debconf-show ${name} 2>/dev/null; fi`,
    parse: ({ stdout }) =>
      stdout === ''
        ? undefined
        : Object.fromEntries(
            [...stdout.matchAll(/^[* ] ([^:\n]+):(.*)/gm)].map(([, question, value = '']) => [
              question,
              value.trim(),
            ]),
          ),
  };
}

/** The sha256 of `0 PASSWORD\n`, so that the password stays on the host. Source: `debconf-communicate`. */
function passwordDigestOf(question: string): Fact<string> {
  return {
    key: `package:debconf-password ${question}`,
    sh: sh`printf 'GET %s\\n' ${question} | debconf-communicate 2>/dev/null | sha256sum`,
    parse: ({ stdout }) => stdout.slice(0, 64),
  };
}

export const debconfStep = defineStep<typeof args, Observed>({
  name: 'debconf',
  summary: 'Answers a question that a Debian package asks when it is installed or reconfigured.',
  args: { ...args, dependencies: { question: ['vtype', 'value'], vtype: ['question'], value: ['question'] } },
  examples: [
    `- debconf:
    name: iptables-persistent
    question: iptables-persistent/autosave_v4
    vtype: boolean
    value: true`,
  ],
  look: ({ name, question = '', vtype }) => ({
    settings: ask(settingsOf(name)),
    ...(vtype === 'password' ? { passwordDigest: ask(passwordDigestOf(question)) } : {}),
  }),
  plan({ settings, passwordDigest }, { name, question, vtype = '', value, unseen }): Plan<Observed> {
    if (settings === undefined)
      return refuse(
        'the host does not have debconf',
        "Limit the task with `when: ansible_os_family == 'Debian'`.",
      );
    const idle = unchanged(`${question ?? name} is up to date`, { msg: '', current: settings });
    if (question === undefined) return idle;
    const written = [value].flat().map(revealedText).join(', ');
    const desired = vtype === 'boolean' ? written.toLowerCase() : written.trim();
    if (/\n/.test(`${name}${question}${desired}`))
      return refuse(`the setting ${question} has a line break`, 'debconf takes one line per setting.');
    const before = settings[question];
    const isSame = Array.isArray(value)
      ? sortedChoices(before) === sortedChoices(desired)
      : before === desired;
    const digest = sha256Of(`0 ${desired}\n`);
    if (vtype === 'password' ? passwordDigest === digest : isSame) return idle;
    const shown = vtype === 'password' || value instanceof Secret ? new Secret(desired) : desired;
    const script = sh`printf '%s\\n' ${`${name} ${question} ${vtype} ${desired}`} | debconf-set-selections ${unseen === true ? ['-u'] : []}`;
    return change(`${question} has another value`, [{ ...run(`set ${question}`, script), danger: 'none' }], {
      // `seen` sets a flag of the question, not its value.
      imperative: vtype === 'seen' ? true : undefined,
      after: {
        settings: { ...settings, [question]: vtype === 'password' ? '(password omitted)' : desired },
        passwordDigest: digest,
      },
      diff: [
        {
          subject: `debconf ${question}`,
          before: shown === desired ? before : undefined,
          after: String(shown),
        },
      ],
      result: () => ({
        msg: '',
        current: { [question]: shown },
        previous: before === undefined ? { ...settings, [question]: '' } : { [question]: before },
      }),
    });
  },
});

function sortedChoices(value: string | undefined): string | undefined {
  return value
    ?.split(/\s*,\s*/)
    .sort()
    .join();
}
