import { dirname } from 'node:path';
import { isBundledFolder } from '../../ansible/playbook/bundled.ts';
import { isDict } from '../../core/dict.ts';
import { pastTense } from '../../core/past-tense.ts';
import { listed } from '../../core/words.ts';
import type { SummarizeChange } from '../../engine/change-summary.ts';
import type { Phrase } from '../../engine/phrase.ts';

/** Describes the changes of the bundled playbooks, and of commands that run one k3s step. A user's task keeps its name. */
export const summarizeChange: SummarizeChange = ({ task: { step, where }, args, change }) => {
  const isBuiltIn = where === undefined ? step.k3s !== undefined : isBundledFolder(dirname(where.file));
  if (!isBuiltIn || step.does === undefined) return undefined;
  const described = typeof step.does === 'function' ? step.does(isDict(args) ? args : {}) : step.does;
  const { does, aroundHosts, ...marks }: Phrase =
    typeof described === 'string' ? { does: described } : described;
  const clauses = change?.does ?? [does].flat();
  return {
    imperative: listed(clauses),
    past: listed(clauses.map(pastTense)),
    ...marks,
    // It is another form of the step's phrase, and not of the change's.
    ...(aroundHosts !== undefined && change?.does === undefined && { aroundHosts }),
  };
};
