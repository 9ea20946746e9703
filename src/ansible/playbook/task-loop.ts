import { truthOf } from '../../core/truth.ts';
import type { Loop } from '../../engine/play.ts';
import { LOOKUP_NAMES, withoutCollection } from '../jinja/signatures.ts';
import { hasTemplate } from '../jinja/template-text.ts';
import { attempt, type Context, report, searchPathOf } from './context.ts';
import { loopUnknown, twoLoops } from './error-codes.ts';
import { subfolderOf } from './finish-task.ts';
import { loopForms } from './keywords.ts';
import { entryOf, type Located } from './located.ts';
import { expansionOf } from './loops.ts';
import { conditionsIn, textIn, type Words } from './settings.ts';
import { type FoundStep, isLoopForm } from './step-of.ts';
import { checkTemplatesAt } from './syntax.ts';

/** The loop of a task, written as `loop:` or in a `with_…` form. */
export function loopOf(
  context: Context,
  node: Located,
  words: Words,
  found: FoundStep | undefined,
): Loop | undefined {
  const forms = (node.entries ?? []).filter(({ key }) => isLoopForm(key));
  const plain = words.get('loop');
  const [form, another] = forms;
  if (another !== undefined || (form !== undefined && plain !== undefined)) {
    return report(context, { ...twoLoops(), where: (another ?? form)?.keyPlace ?? node.place });
  }
  const over = plain ?? form;
  if (over === undefined) return undefined;
  checkTemplatesAt(context, over.node);
  const control = words.get('loop_control')?.node;
  const written = (key: string): string | undefined => control && textIn(control, key);
  const read = (key: string): string | undefined => (hasTemplate(written(key)) ? undefined : written(key));
  const templated = ['loop_var', 'index_var', 'pause', 'extended', 'extended_allitems'].flatMap((key) =>
    hasTemplate(written(key)) ? [[key, written(key)]] : [],
  );
  const breakWhen = control && entryOf(control, 'break_when')?.node;
  if (control !== undefined) checkTemplatesAt(context, control);
  const isExtended = truthOf(read('extended') ?? false) === true;
  const hasAll = truthOf(read('extended_allitems') ?? true) !== false;
  const loop: Loop = {
    over: over.node.value,
    variable: read('loop_var') ?? 'item',
    indexVariable: read('index_var'),
    label: written('label'),
    ...(templated.length > 0 ? { templated: Object.fromEntries(templated) } : {}),
    ...(breakWhen === undefined ? {} : { breakWhen: conditionsIn(context, 'break_when', breakWhen) }),
    ...(isExtended ? { extended: true } : {}),
    ...(!hasAll ? { omitsAllItems: true } : {}),
    pauseMs: Number(read('pause') ?? 0) * 1000,
  };
  if (form === undefined) return loop;
  const lookup = withoutCollection(form.key.slice('with_'.length));
  const folders = searchPathOf(context, found?.step === undefined ? 'tasks' : subfolderOf(found.step));
  // Ansible's fileglob searches files/ for every step.
  const searched = lookup === 'fileglob' ? [...searchPathOf(context, 'files'), ...folders] : folders;
  const expand = expansionOf(`with_${lookup}`, searched, form.node.place);
  if (expand === undefined) {
    const isLookupKnown = LOOKUP_NAMES.includes(lookup);
    return report(context, {
      ...loopUnknown({ form: form.key, lookup, isLookupKnown, known: Object.keys(loopForms) }),
      where: form.keyPlace,
    });
  }
  // A loop without templates is checked at once, unless it depends on files that a step may create.
  if (!hasTemplate(form.node.value) && !['fileglob', 'first_found'].includes(lookup)) {
    attempt(context, form.node.place, () => expand(form.node.value));
  }
  return { ...loop, expand, ...(lookup === 'first_found' ? { skipsUndefined: true } : {}) };
}
