import type { ComponentChildren, VNode } from "preact";
import { Notice } from "../../ui/layout.tsx";
import { Text } from "../../ui/text.tsx";

interface CheckProps {
  readonly checked: boolean;
  readonly onChange: (checked: boolean) => void;
  readonly children: ComponentChildren;
}

export function Check({ checked, onChange, children }: CheckProps): VNode {
  return (
    <label class="statement">
      <input type="checkbox" checked={checked} onChange={({ currentTarget }) => onChange(currentTarget.checked)} />
      {children}
    </label>
  );
}

export function Problem({ children }: { readonly children: string }): VNode {
  return (
    <div role="alert">
      <Notice tone="bad">
        <Text of={children} />
      </Notice>
    </div>
  );
}
