import {
  type Document,
  type DocumentOptions,
  isMap,
  type ParseOptions,
  parseDocument,
  type SchemaOptions,
  type YAMLMap,
} from 'yaml';
import { cacheLastStrings } from '../../../core/once-per.ts';
import { kubeconfigLists, kubeconfigProblem } from './kubeconfig-errors.ts';

/** Keeps all scalars as strings, so that rewriting the file changes no number or `yes` in other entries. */
export const asWritten: ParseOptions & DocumentOptions & SchemaOptions = { schema: 'failsafe' };

/** @throws Error if the text is not a kubeconfig */
export function kubeconfigDocument(text: string): Document.Parsed<YAMLMap.Parsed> {
  const document = parseDocument(text, asWritten);
  const [error] = document.errors;
  if (error?.code === 'MULTIPLE_DOCS')
    throw new Error('it has several YAML documents, of which kubectl reads only the first');
  // The first line is enough: the others quote the file, which contains keys.
  if (error !== undefined) throw new Error(error.message.split('\n')[0]?.replace(/:$/, ''));
  if (!isMap(document.contents)) throw new Error('it is not a YAML mapping');
  return document as Document.Parsed<YAMLMap.Parsed>;
}

/** The fields of an entry. Scalars are strings. */
export type Fields = Readonly<Record<string, unknown>>;

/** A kubeconfig with its entries by name. */
export interface WholeKubeconfig
  extends Readonly<Record<keyof typeof kubeconfigLists, ReadonlyMap<string, Fields>>> {
  /** Empty if there is none. */
  readonly current: string;
  /** Why kubectl rejects the file. */
  readonly invalidReason: string | undefined;
}

/** Has no entries for an invalid kubeconfig. Parsing a thousand clusters takes a quarter of a second. */
export const wholeKubeconfig = cacheLastStrings((text): WholeKubeconfig => {
  try {
    const document = kubeconfigDocument(text);
    const invalidReason = kubeconfigProblem(document, text);
    const all = document.toJS() as Readonly<Record<string, unknown>>;
    const entries = (list: keyof typeof kubeconfigLists): ReadonlyMap<string, Fields> => {
      const items = all[list];
      return new Map(
        (Array.isArray(items) ? items : []).flatMap((item: Fields | null) =>
          item?.name === undefined
            ? []
            : [[String(item.name), (item[kubeconfigLists[list]] ?? {}) as Fields]],
        ),
      );
    };
    return {
      clusters: entries('clusters'),
      contexts: entries('contexts'),
      users: entries('users'),
      current: String(all['current-context'] ?? ''),
      invalidReason,
    };
  } catch (error) {
    const none = new Map<string, Fields>();
    return { clusters: none, contexts: none, users: none, current: '', invalidReason: String(error) };
  }
});
