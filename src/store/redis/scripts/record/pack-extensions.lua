-- Packs the extensions of the record that is about to be written.
-- Reads    attempt_trace, history, slot_entry, unknown
-- Declares new_version
--          block        what follows the header; empty for version 1
local new_version, block = 1, slot_entry
if history ~= '' or attempt_trace or unknown ~= '' then
  if attempt_trace then block = pack('>BI2', 2, #attempt_trace) .. attempt_trace .. block end
  if history ~= '' then block = pack('>BI2', 1, #history) .. history .. block end
  block = block .. unknown
end
if block ~= '' then new_version, block = 2, pack('>I4', #block) .. block end
