import { truthOf } from '../../core/truth.ts';
import { toText } from '../jinja/python-text.ts';
import { type Context, report } from './context.ts';
import { promptEncryptUnsupported, promptWithoutName, promptWithoutTerminal } from './error-codes.ts';
import { entryOf, typedValue } from './located.ts';
import { textIn, type Words } from './settings.ts';

/** One entry of `vars_prompt`. */
export interface PromptQuestion {
  readonly name: string;
  readonly text: string;
  /** Whether typed text stays hidden. */
  readonly isPrivate: boolean;
  readonly byDefault?: string;
  /** Whether the value must be entered twice. */
  readonly confirm: boolean;
}

/** The sources of values for `vars_prompt`. */
export interface PromptSources {
  /** The variables of -e, which are not prompted for. */
  readonly extraVars?: Readonly<Record<string, unknown>>;
  readonly answers: Readonly<Record<string, unknown>>;
  /** Collects the prompts, each name once. Without it, a prompt without a value is an error. */
  readonly questions?: PromptQuestion[] | undefined;
}

/** The variables of a play's `vars_prompt`. */
export function promptedVars(
  context: Context,
  words: Words,
  { extraVars = {}, answers: given, questions }: PromptSources,
): Readonly<Record<string, unknown>> {
  const answers: [string, unknown][] = [];
  for (const node of words.get('vars_prompt')?.node.items ?? []) {
    const name = textIn(node, 'name');
    if (name === undefined) {
      report(context, { ...promptWithoutName(), where: node.place });
      continue;
    }
    if (Object.hasOwn(extraVars, name)) continue;
    const encrypt = entryOf(node, 'encrypt');
    if (encrypt !== undefined) {
      report(context, { ...promptEncryptUnsupported({ name }), where: encrypt.keyPlace });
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
      if (byDefault !== undefined) answers.push([name, byDefault]);
    } else if (byDefault !== undefined) answers.push([name, byDefault]);
    else {
      report(context, { ...promptWithoutTerminal({ name }), where: node.place });
    }
  }
  return Object.fromEntries(answers);
}
