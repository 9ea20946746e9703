import { sep } from 'node:path';
import { cacheFolder } from '../../core/cache-folder.ts';
import type { Action } from '../action.ts';

/**
 * The files that actions write on the control node. The directory of the cache stands for the downloads in it.
 * @param isLocal whether the actions' host is the control node
 */
export function localFilesOf(actions: readonly Action[], isLocal: boolean): readonly string[] {
  return actions.flatMap((action) => {
    if (action.kind === 'save' || action.kind === 'collect') return [action.path];
    if (action.kind !== 'write' && action.kind !== 'upload') return [];
    const isDownload = action.kind === 'upload' && action.source.from === 'release';
    return [...(isDownload ? [`${cacheFolder()}${sep}`] : []), ...(isLocal ? [action.path] : [])];
  });
}
