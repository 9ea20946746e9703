import type { Action } from '../../engine/action.ts';
import { type WrittenFiles, writtenRecord, writtenText } from '../facts/written-files.ts';
import { fleetFolder } from '../rules/paths.ts';
import { makeFolder, rootFile } from './root-files.ts';

/** Saves the record of the k3s files that fleet manages. */
export function recordWritten(files: WrittenFiles): readonly [Action, ...Action[]] {
  return [makeFolder(fleetFolder), rootFile(writtenRecord, writtenText(files))];
}
