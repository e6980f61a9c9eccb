//! Unification of types, with cel-go's rules for `dyn` and `null`.

use std::mem::discriminant;

use super::types::Type;

/// Nodes of a type that one operation visits; the rest counts as `dyn`. Without a limit, each `.map(x, {x: x})` would double the work.
const MAX_NODES: u32 = 64;

/// What is known about the type variables.
#[derive(Default)]
pub struct Substitution {
    bindings: Vec<Option<Type>>,
    /// The previous bindings of the variables that the current attempt has changed.
    undo: Vec<(usize, Option<Type>)>,
}

/// Takes one unit of fuel; false if there is none.
fn burn(fuel: &mut u32) -> bool {
    *fuel = fuel.saturating_sub(1);
    *fuel > 0
}

impl Substitution {
    pub fn fresh(&mut self) -> Type {
        self.bindings.push(None);
        Type::Var(self.bindings.len() - 1)
    }

    /// Replaces the variables that are bound.
    pub fn resolve(&self, of: &Type) -> Type {
        self.substitute(of, false, &mut { MAX_NODES })
    }

    /// Replaces all variables; those that are not bound become `dyn`.
    pub fn settle(&self, of: &Type) -> Type {
        self.substitute(of, true, &mut { MAX_NODES })
    }

    fn binding(&self, variable: usize) -> Option<&Type> {
        self.bindings.get(variable)?.as_ref()
    }

    fn substitute(&self, of: &Type, settle: bool, fuel: &mut u32) -> Type {
        match of {
            _ if !burn(fuel) => Type::Dyn,
            Type::Bounded(inner, _) => self.substitute(inner, settle, fuel),
            Type::Var(variable) => match self.binding(*variable) {
                Some(bound) => self.substitute(bound, settle, fuel),
                None if settle => Type::Dyn,
                None => of.clone(),
            },
            other => other.map_parameters(|parameter| self.substitute(parameter, settle, fuel)),
        }
    }

    pub fn fits(&mut self, found: &Type, wanted: &Type) -> bool {
        self.all_fit(std::slice::from_ref(found), std::slice::from_ref(wanted))
    }

    /// Unifies the types pair by pair. Changes nothing if a pair does not fit.
    pub fn all_fit(&mut self, found: &[Type], wanted: &[Type]) -> bool {
        self.undo.clear();
        let fit = found.iter().zip(wanted).all(|(found, wanted)| self.unify(found, wanted, &mut { MAX_NODES }));
        while let Some((variable, previous)) = self.undo.pop().filter(|_| !fit) {
            self.bindings[variable] = previous;
        }
        fit
    }

    fn unify(&mut self, a: &Type, b: &Type, fuel: &mut u32) -> bool {
        match (a, b) {
            _ if !burn(fuel) => true,
            (Type::Var(a), Type::Var(b)) if a == b => true,
            (other, Type::Var(variable)) | (Type::Var(variable), other) => self.bind(*variable, other, fuel),
            (Type::Dyn, _) | (_, Type::Dyn) => true,
            (Type::Null, other) | (other, Type::Null) => {
                matches!(other, Type::Null | Type::Object(_) | Type::Optional(_) | Type::Named(_) | Type::Timestamp | Type::Duration)
            }
            _ => same_shape(a, b, |a, b| self.unify(a, b, fuel)),
        }
    }

    /// Binds a variable, or widens its binding.
    fn bind(&mut self, variable: usize, other: &Type, fuel: &mut u32) -> bool {
        let previous = self.binding(variable).cloned();
        let widened = match &previous {
            Some(bound) if !self.unify(other, bound, fuel) => return false,
            Some(bound) => most_general(other, bound),
            None => other.clone(),
        };
        let resolved = self.resolve(&widened);
        if mentions(&resolved, variable) {
            return previous.is_some() || matches!(resolved, Type::Var(_));
        }
        if let Some(binding) = self.bindings.get_mut(variable) {
            *binding = Some(resolved);
            self.undo.push((variable, previous));
        }
        true
    }
}

/// Whether two types have the same constructor, and parameters that satisfy `related`.
fn same_shape(a: &Type, b: &Type, mut related: impl FnMut(&Type, &Type) -> bool) -> bool {
    match (a, b) {
        (Type::List(a, _), Type::List(b, _)) | (Type::Optional(a), Type::Optional(b)) => related(a, b),
        (Type::Map(a_key, a, _), Type::Map(b_key, b, _)) => related(a_key, b_key) && related(a, b),
        (Type::Object(a), Type::Object(b)) => a.name == b.name,
        (Type::Named(a), Type::Named(b)) => a == b,
        (Type::Var(a), Type::Var(b)) => a == b,
        _ => discriminant(a) == discriminant(b),
    }
}

pub fn identical(a: &Type, b: &Type) -> bool {
    same_shape(a, b, identical)
}

/// The less specific of two types that fit each other.
pub fn most_general(a: &Type, b: &Type) -> Type {
    fn covers(a: &Type, b: &Type) -> bool {
        matches!(a, Type::Dyn | Type::Var(_)) || same_shape(a, b, covers)
    }
    if covers(a, b) || matches!(b, Type::Null) { a.clone() } else { b.clone() }
}

fn mentions(of: &Type, variable: usize) -> bool {
    match of {
        Type::Var(other) => *other == variable,
        Type::List(inner, _) | Type::Optional(inner) => mentions(inner, variable),
        Type::Map(key, value, _) => mentions(key, variable) || mentions(value, variable),
        _ => false,
    }
}
