import { truthOf } from '../../core/truth.ts';
import { toText } from '../jinja/python-text.ts';
import { type Context, report } from './context.ts';
import { entryOf, typedValue } from './located.ts';
import { textIn, type Words } from './settings.ts';

/** A question that `vars_prompt` asks. */
export interface PromptQuestion {
  readonly name: string;
  readonly text: string;
  /** Whether typed text stays hidden. */
  readonly isPrivate: boolean;
  readonly byDefault?: string;
  /** Whether it is asked twice. */
  readonly confirm: boolean;
}

/** The answers to questions. */
export interface Answering {
  /** The variables of -e, which are not asked for. */
  readonly extraVars: Readonly<Record<string, unknown>>;
  readonly answers: Readonly<Record<string, unknown>>;
  /** Collects the questions, each name once. Without it, an unanswered question is an error. */
  readonly questions?: PromptQuestion[];
}

/** The variables of a play's `vars_prompt`. */
export function promptedVars(
  context: Context,
  words: Words,
  { extraVars, answers: given, questions }: Answering,
): Readonly<Record<string, unknown>> {
  const answers: [string, unknown][] = [];
  for (const node of words.get('vars_prompt')?.node.items ?? []) {
    const name = textIn(node, 'name');
    if (name === undefined) {
      report(context, {
        code: 'PLAYBOOK_PROMPT',
        message: "a question of 'vars_prompt' needs the 'name' of its variable",
        fix: "Write '- name: VARIABLE' and 'prompt: …' below it.",
        where: node.place,
      });
      continue;
    }
    if (Object.hasOwn(extraVars, name)) continue;
    const encrypt = entryOf(node, 'encrypt');
    if (encrypt !== undefined) {
      report(context, {
        code: 'PLAYBOOK_PROMPT',
        message: `'encrypt' is not supported, so '${name}' would hold the password itself`,
        fix: `Remove it, and write "{{ ${name} | password_hash('sha512') }}" where the hash is needed.`,
        where: encrypt.keyPlace,
      });
    }
    const written = entryOf(node, 'default')?.node;
    // As in Ansible, the answer is the text of a Python value.
    const byDefault =
      written === undefined || written.value === null ? undefined : toText(typedValue(written));
    if (Object.hasOwn(given, name)) {
      answers.push([name, given[name]]);
    } else if (questions !== undefined) {
      if (!questions.some((query) => query.name === name)) {
        questions.push({
          name,
          text: textIn(node, 'prompt') ?? name,
          isPrivate: truthOf(textIn(node, 'private') ?? 'yes') ?? true,
          confirm: truthOf(textIn(node, 'confirm') ?? 'no') ?? false,
          byDefault,
        });
      }
      answers.push([name, byDefault ?? '']);
    } else if (byDefault !== undefined) answers.push([name, byDefault]);
    else {
      report(context, {
        code: 'PLAYBOOK_PROMPT',
        message: `'${name}' must be asked for, and there is no terminal`,
        fix: `Give it with -e ${name}=…, or run on a terminal.`,
        where: node.place,
      });
    }
  }
  return Object.fromEntries(answers);
}
