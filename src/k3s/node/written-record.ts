import type { Action } from '../../engine/action.ts';
import { type WrittenFiles, writtenRecord, writtenText } from '../facts/written-files.ts';
import { fleetFolder } from '../rules/paths.ts';
import { makeFolder, rootFile } from './root-files.ts';

/** Stores which files of k3s are fleet's. */
export function recordWritten(files: WrittenFiles): readonly [Action, ...Action[]] {
  return [makeFolder(fleetFolder), rootFile(writtenRecord, writtenText(files))];
}
